/** The files of an audit log: reads them, and deletes those that have expired. */
import { type Clock, expiryTimeMs, type Log } from "@quorumfs/core";
import type { AuditHead } from "@quorumfs/proto";
import { AuditChainReader, type AuditPoint, firstAuditPoint } from "@quorumfs/security";
import type { AuditFiles } from "./audit-files.js";
import { type AuditRetention, type AuditSegment, expiredEntries, readFragments, readStart } from "./audit-segments.js";

export interface StoredLogOptions extends AuditRetention {
  readonly files: AuditFiles;
  readonly clock: Clock;
  readonly log: Log;
}

/** The durable position of a log. */
export interface AuditPosition extends AuditPoint {
  /** The log's random name. */
  readonly log: string;
}

export abstract class StoredLog {
  readonly #options: StoredLogOptions;
  protected readonly segments: AuditSegment[];

  protected constructor(options: StoredLogOptions, segments: AuditSegment[]) {
    this.#options = options;
    this.segments = segments;
  }

  /** The durable end of the log; undefined if nothing was ever recorded. */
  abstract get position(): AuditPosition | undefined;

  /** The key of its entries; undefined if they are not encrypted. */
  get key(): Uint8Array | undefined {
    return this.#options.files.cipher?.key;
  }

  /** How many entries have expired. Report this number to the SuperNode before calling {@link removeExpired}. */
  get expired(): number {
    return expiredEntries(this.segments, { ...this.#options, nowMs: expiryTimeMs(this.#options.clock) });
  }

  /** Deletes the files that hold only entries from among the first `entries`. */
  async removeExpired(entries: number): Promise<void> {
    const { files, log } = this.#options;
    for (let next = this.segments[1]; next && next.entries <= entries; next = this.segments[1]) {
      const name = this.segments.shift()?.name ?? "";
      await files.remove(name);
      log.info("audit.expired", { file: name });
    }
  }

  /** The raw files in fragments, up to their last seal. Only the first fragment of a file carries its name. */
  async *read(): AsyncGenerator<{ readonly file: string; readonly content: Uint8Array }, void, undefined> {
    for (const segment of this.segments.map(({ name, bytes }) => ({ name, bytes }))) {
      let file = segment.name;
      for await (const content of readFragments(this.#options.files, segment)) {
        yield { file, content };
        file = "";
      }
    }
  }

  /** The files that may have entries in a time range, oldest first. */
  segmentsBetween(sinceMs: number, untilMs: number): readonly Pick<AuditSegment, "name" | "bytes">[] {
    return this.segments
      .filter(({ atMs }, index) => atMs <= untilMs && (this.segments[index + 1]?.atMs ?? Infinity) >= sinceMs)
      .map(({ name, bytes }) => ({ name, bytes }));
  }

  /** The entries of a file, in groups. Entries that cannot be decrypted are skipped. */
  async *lines(segment: Pick<AuditSegment, "name" | "bytes">): AsyncGenerator<readonly string[], void, undefined> {
    const { files } = this.#options;
    const reader = new AuditChainReader((await readStart(files, segment.name))?.hash ?? firstAuditPoint.hash);
    for await (const fragment of readFragments(files, segment)) {
      for (const { text } of reader.read(fragment)) yield this.#decryptLines(text.toString("utf8"));
    }
  }

  /** Drops the file's header line (`log`), and replaces each encrypted line (`box`) with the entries in it. */
  #decryptLines(text: string): readonly string[] {
    const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith('{"log":'));
    return lines.flatMap((line) => {
      if (!line.startsWith('{"box":"')) return [line];
      const plain = this.#options.files.cipher?.decrypt(line.slice('{"box":"'.length, -'"}'.length));
      return plain === undefined ? [] : plain.split("\n").filter((plainLine) => plainLine !== "");
    });
  }
}

/** A position as messages have it. The SuperNode fills in `atMs` by its own clock. */
export function headAt(node: number, { log, entries, hash }: AuditPosition): AuditHead {
  return { node, log: Buffer.from(log, "hex"), entries, hash: Buffer.from(hash, "hex"), atMs: 0 };
}
