/**
 * The audit log of one node: entries in order of completion, appended to files and chained by hashes.
 *
 * Entries are collected for half a second, then written and fsynced together. Operations therefore never wait, and a
 * crash loses only the latest entries, which the log notes. Nothing else is lost silently: while writes fail, entries
 * stay in memory and `refusal` blocks new operations that would have to be recorded.
 *
 * Entries that are written together form a block. It ends with a seal: a line with the hash that continues the chain.
 * Each file is a segment. The `entries` of a segment, or of a point in the chain, counts the log's entries before it.
 */
import { type CancelTimer, type Clock, expiryTimeMs, type Log, noop, QuorumError, type Random } from "@quorumfs/core";
import { AuditChainReader, auditFileStart, type AuditPoint, firstAuditPoint, sealAuditBlock } from "@quorumfs/security";
import { type AuditBlock, AuditBlocks } from "./audit-blocks.js";
import type { AuditFiles } from "./audit-files.js";
import {
  type AuditRetention,
  type AuditSegment,
  expiredEntries,
  findAudit,
  isSegmentFull,
  readPieces,
  readStart,
  segmentName,
} from "./audit-segments.js";

const writeEveryMs = 500;
const retryAfterMs = 1000;
/** About 50,000 entries. Operations that are already running may still add theirs. */
const waitingBytesMax = 16 * 1024 * 1024;

export interface AuditLogOptions extends AuditRetention {
  readonly files: AuditFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The durable position of the log. */
export interface AuditPosition extends AuditPoint {
  /** The log's random name. */
  readonly log: string;
}

export class AuditLog {
  readonly #options: AuditLogOptions;
  readonly #segments: AuditSegment[];
  readonly #blocks = new AuditBlocks();
  readonly #name: string;
  #durableEnd: AuditPoint;
  #cancelTimer: CancelTimer | undefined;
  #writing: Promise<void> | undefined;
  /** The block being written. After a failure it is retried unchanged. */
  #pendingWrite: SealedWrite | undefined;
  #failure: string | undefined;
  #isClosed = false;
  /** The number of entries dropped for lack of room. */
  #droppedEntries = 0;
  readonly counts = { entries: 0, bytes: 0, failures: 0 };

  private constructor(options: AuditLogOptions, existingLog: Awaited<ReturnType<typeof findAudit>>, name: string) {
    this.#options = options;
    this.#name = name;
    this.#segments = existingLog?.segments ?? [];
    this.#durableEnd = existingLog?.point ?? firstAuditPoint;
  }

  static async open(options: AuditLogOptions): Promise<AuditLog> {
    const { files, random, log } = options;
    const newName = () => random.bytes(16).toHex();
    const existingLog = await findAudit(files, { newName, log });
    const audit = new AuditLog(options, existingLog, existingLog?.log ?? newName());
    if (existingLog?.isClosed === false) {
      audit.note("the node ended without closing this log: operations of the second before may be missing here");
    }
    return audit;
  }

  /** Why audited operations must be refused right now; undefined if they may run. */
  get refusal(): string | undefined {
    if (this.#failure !== undefined) return this.#failure;
    return this.#blocks.bytes > waitingBytesMax ? "its disk is too slow" : undefined;
  }

  /** Whether the log should take only what is needed to make room on its volume. */
  get isShortOfRoom(): boolean {
    return this.#options.files.hasRoom?.() === false;
  }

  /** The durable end of the log; undefined if nothing was ever recorded. */
  get position(): AuditPosition | undefined {
    return this.#segments.length === 0 ? undefined : { log: this.#name, ...this.#durableEnd };
  }

  /** @param entry a line of JSON */
  append(entry: string): void {
    this.#blocks.add(entry);
    this.counts.entries += 1;
    this.#schedule(writeEveryMs);
  }

  /** Appends an entry that callers can trigger without limit. If there is no room, it is only counted. */
  appendIfRoom(entry: string): void {
    if (this.refusal === undefined && !this.isShortOfRoom) this.append(entry);
    else this.#droppedEntries += 1;
  }

  /** Appends a note about the log itself. */
  note(text: string, fields: { readonly bucket?: string } = {}): void {
    this.append(JSON.stringify({ at: this.#options.clock.wallMs(), op: "note", ...fields, note: text }));
  }

  /** How many entries have expired. Report this number to the SuperNode before calling {@link removeExpired}. */
  get expired(): number {
    return expiredEntries(this.#segments, { ...this.#options, nowMs: expiryTimeMs(this.#options.clock) });
  }

  /** Deletes the files that hold only entries from among the first `entries`. */
  async removeExpired(entries: number): Promise<void> {
    const { files, log } = this.#options;
    for (let next = this.#segments[1]; next && next.entries <= entries; next = this.#segments[1]) {
      const name = this.#segments.shift()?.name ?? "";
      await files.remove(name);
      log.info("audit.expired", { file: name });
    }
  }

  /** The raw files in pieces, up to their last seal. Only the first piece of a file carries its name. */
  async *read(): AsyncGenerator<{ readonly file: string; readonly content: Uint8Array }, void, undefined> {
    for (const segment of this.#segments.map(({ name, bytes }) => ({ name, bytes }))) {
      let file = segment.name;
      for await (const content of readPieces(this.#options.files, segment)) {
        yield { file, content };
        file = "";
      }
    }
  }

  /** The files that may have entries in a time range, oldest first. */
  segmentsBetween(sinceMs: number, untilMs: number): readonly Pick<AuditSegment, "name" | "bytes">[] {
    return this.#segments
      .filter(({ atMs }, index) => atMs <= untilMs && (this.#segments[index + 1]?.atMs ?? Infinity) >= sinceMs)
      .map(({ name, bytes }) => ({ name, bytes }));
  }

  /** The entries of a file, in groups. Entries that cannot be decrypted are skipped. */
  async *lines(segment: Pick<AuditSegment, "name" | "bytes">): AsyncGenerator<readonly string[], void, undefined> {
    const { files } = this.#options;
    const reader = new AuditChainReader((await readStart(files, segment.name))?.hash ?? firstAuditPoint.hash);
    for await (const piece of readPieces(files, segment)) {
      for (const { text } of reader.read(piece)) yield this.#decryptLines(text.toString("utf8"));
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

  /** Writes pending entries. Never rejects; failures show in {@link refusal}. */
  async flush(): Promise<void> {
    await this.#writing;
    await this.#write();
  }

  /** Rotates an old, idle file so that it can expire. */
  rotateIfIdle(): void {
    const last = this.#segments.at(-1);
    if (!last || !this.#blocks.isEmpty || last.entries === this.#durableEnd.entries) return;
    if (!isSegmentFull(last, this.#options.clock.wallMs())) return;
    this.#blocks.addEmpty();
    this.#schedule(writeEveryMs);
  }

  /** Writes pending entries and a closing seal. Idempotent. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    await this.flush();
    this.#isClosed = true;
    this.#cancelTimer?.();
    // If entries could not be written, leave the log unclosed, so that the next start notes the gap.
    if (this.#segments.length === 0 || !this.#blocks.isEmpty) return;
    await this.#store({ text: new Uint8Array(0), entries: 0 }, true).catch(noop);
  }

  #schedule(afterMs: number): void {
    if (this.#cancelTimer || this.#writing || this.#isClosed) return;
    this.#cancelTimer = this.#options.clock.after(afterMs, () => void this.#write());
  }

  async #write(): Promise<void> {
    if (this.#writing) return this.#writing;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#writing = this.#writeAll();
    await this.#writing;
    this.#writing = undefined;
    if (!this.#blocks.isEmpty) this.#schedule(this.#failure === undefined ? writeEveryMs : retryAfterMs);
  }

  async #writeAll(): Promise<void> {
    try {
      for (let block = this.#blocks.next(); block; block = this.#blocks.next()) {
        await this.#store(block, false);
        this.#blocks.done();
      }
      this.#onWriteSuccess();
    } catch (thrown) {
      this.#onWriteFailure(QuorumError.from(thrown).message);
    }
  }

  #onWriteFailure(reason: string): void {
    this.counts.failures += 1;
    if (this.#failure === undefined) this.#options.log.error("audit.not-written", { reason });
    this.#failure = reason;
  }

  #onWriteSuccess(): void {
    if (this.#failure !== undefined) this.#options.log.info("audit.written-again");
    this.#failure = undefined;
    if (this.#droppedEntries === 0) return;
    const droppedEntries = this.#droppedEntries;
    this.#droppedEntries = 0;
    this.note(`${droppedEntries} refused operations were not recorded, since the log could not be written`);
  }

  async #store(block: AuditBlock, isClosing: boolean): Promise<void> {
    const { files } = this.#options;
    const write = (this.#pendingWrite ??= this.#seal(block, isClosing));
    const { segment, bytes, point } = write;
    await files.write(segment.name, segment.bytes, bytes);
    if (segment !== this.#segments.at(-1)) this.#segments.push(segment);
    segment.bytes += bytes.length;
    this.#durableEnd = point;
    this.#pendingWrite = undefined;
    this.counts.bytes += bytes.length;
  }

  #seal({ text, entries }: AuditBlock, isClosing: boolean): SealedWrite {
    const { files, clock } = this.#options;
    const before = this.#durableEnd;
    const atMs = clock.wallMs();
    const last = this.#segments.at(-1);
    // A file is named after the entries before it, so the next one can begin only once this one has an entry.
    const isNew = !last || (isSegmentFull(last, atMs) && last.entries < before.entries);
    const segment = isNew ? { name: segmentName(before.entries), entries: before.entries, atMs, bytes: 0 } : last;
    const start = isNew ? auditFileStart({ log: this.#name, ...before, atMs }) : "";
    const isEncrypted = files.cipher !== undefined && text.length > 0;
    const body = isEncrypted ? Buffer.from(`{"box":"${files.cipher.encrypt(text)}"}\n`) : text;
    const { bytes, seal } = sealAuditBlock(start === "" ? body : Buffer.concat([Buffer.from(start), body]), {
      before,
      entries: before.entries + entries,
      atMs,
      isClosing,
    });
    return { segment, bytes, point: seal };
  }
}

interface SealedWrite {
  readonly segment: AuditSegment;
  readonly bytes: Uint8Array;
  readonly point: AuditPoint;
}
