/**
 * The logs that leaving nodes have handed over to this one. They keep their bytes, so they still match the heads that
 * their writers reported, and they expire like this node's own log.
 *
 * Their files lie beside the node's own, as `from-NODE-LOG-HASH-audit-NUMBER.log`. The file `…-end.log` is written
 * last, and makes a copy count. The hash in the names keeps a longer copy of a log from overwriting a complete one.
 */
import { invalidArgument, QuorumError, type Random, tryParseJson } from "@quorumfs/core";
import type { AuditHead, AuditLogEnd, AuditLogPiece } from "@quorumfs/proto";
import { auditCipher } from "./audit-cipher.js";
import type { AuditFiles } from "./audit-files.js";
import { type AuditSegment, isSegmentName, listSegments } from "./audit-segments.js";
import { type AuditPosition, StoredLog, type StoredLogOptions } from "./stored-log.js";

const endFile = "end.log";
const endBytesMax = 1024;
const copyPattern = /^from-\d+-[0-9a-f]{32}-[0-9a-f]{16}-/;

/** The content of a copy's last file, as JSON. */
interface StoredEnd extends AuditPosition {
  readonly node: number;
  readonly untilMs: number;
  /** The key of the entries in hexadecimal. A node that encrypts stores it as `box`, under the key of its own log. */
  readonly key?: string;
  readonly box?: string;
}

export class InheritedLog extends StoredLog {
  /** The DataNode that wrote it. */
  readonly node: number;
  readonly position: AuditPosition;
  readonly untilMs: number;

  constructor(options: StoredLogOptions, segments: readonly AuditSegment[], end: StoredEnd) {
    const { node, log, entries, hash, untilMs } = end;
    // A file expires by the start of the next one, so an empty one marks the end.
    super(options, [...segments, { name: "none", entries, atMs: untilMs, bytes: 0 }]);
    this.node = node;
    this.position = { log, entries, hash };
    this.untilMs = untilMs;
  }

  get hasFiles(): boolean {
    return this.segments.length > 1;
  }
}

export interface InheritedLogsOptions extends StoredLogOptions {
  readonly random: Random;
}

export class InheritedLogs {
  readonly #options: InheritedLogsOptions;
  /** The complete copies, by the prefix of their files. */
  readonly #copies = new Map<string, InheritedLog>();

  private constructor(options: InheritedLogsOptions) {
    this.#options = options;
  }

  /** Deletes the copies that were never completed. Their senders have kept them, or have handed them to another node. */
  static async open(options: InheritedLogsOptions): Promise<InheritedLogs> {
    const logs = new InheritedLogs(options);
    const names = new Set((await options.files.list()).map(({ name }) => name));
    for (const prefix of new Set([...names].flatMap((name) => copyPattern.exec(name)?.[0] ?? []))) {
      await (names.has(prefix + endFile) ? logs.#load(prefix) : logs.#remove(prefix));
    }
    return logs;
  }

  /** The longest copy of each log. */
  get all(): readonly InheritedLog[] {
    const copies = [...this.#copies.values()].sort(
      (a, b) => a.position.entries - b.position.entries || a.untilMs - b.untilMs,
    );
    return [...new Map(copies.map((copy) => [copy.position.log, copy])).values()];
  }

  /** Resolves when the fragment is durable. @throws QuorumError `invalid_argument` */
  async store(head: AuditHead, { file, offset, content }: AuditLogPiece): Promise<void> {
    const prefix = prefixOf(head);
    if (!isSegmentName(file)) throw invalidArgument("this is not the name of a file of an audit log");
    if (!this.#copies.has(prefix)) await this.#options.files.write(prefix + file, offset, content);
  }

  /** Resolves when the copy is durable, and counts. @throws QuorumError `unavailable` if fragments are missing */
  async complete(head: AuditHead, { bytes, untilMs, key }: AuditLogEnd): Promise<void> {
    const { files, log } = this.#options;
    const prefix = prefixOf(head);
    if (this.#copies.has(prefix)) return;
    const { segments } = await listSegments(filesAt(files, prefix));
    if (segments.reduce((sum, segment) => sum + segment.bytes, 0) !== bytes) {
      await this.#remove(prefix);
      throw new QuorumError({ code: "unavailable", message: "the copy of the log is incomplete" });
    }
    const { node, entries } = head;
    const keyText = key.toHex();
    const keyField = files.cipher ? { box: files.cipher.encrypt(Buffer.from(keyText)) } : { key: keyText };
    const position = { log: head.log.toHex(), entries, hash: head.hash.toHex() };
    const end: StoredEnd = { node, ...position, untilMs, ...(keyText !== "" && keyField) };
    await files.write(prefix + endFile, 0, Buffer.from(JSON.stringify(end)));
    await this.#load(prefix);
    log.info("audit.inherited", { node, entries });
  }

  /** Deletes the copies that a longer one has replaced, and those of which nothing is left. */
  async removeObsolete(): Promise<void> {
    const current = new Set(this.all.filter(({ hasFiles }) => hasFiles));
    for (const [prefix, copy] of [...this.#copies]) if (!current.has(copy)) await this.#remove(prefix);
  }

  /** A copy whose end is damaged stays on disk, and `verify` reports its log as missing. */
  async #load(prefix: string): Promise<void> {
    const { files: ownFiles, random, log } = this.#options;
    const text = Buffer.from(await ownFiles.read(prefix + endFile, 0, endBytesMax)).toString("utf8");
    const end = decodeEnd(text);
    if (!end) return log.error("audit.inherited-log-damaged", { file: prefix + endFile });
    const key = end.box === undefined ? end.key : ownFiles.cipher?.decrypt(end.box);
    if (end.box !== undefined && key === undefined) log.error("audit.key-lost", { file: prefix + endFile });
    const cipher = key ? auditCipher(Buffer.from(key, "hex"), (length) => random.bytes(length)) : undefined;
    const files = { ...filesAt(ownFiles, prefix), cipher };
    const { segments } = await listSegments(files);
    this.#copies.set(prefix, new InheritedLog({ ...this.#options, files }, segments, end));
  }

  async #remove(prefix: string): Promise<void> {
    const files = filesAt(this.#options.files, prefix);
    this.#copies.delete(prefix);
    await files.remove(endFile);
    for (const { name } of await files.list()) await files.remove(name);
  }
}

function prefixOf({ node, log, hash }: AuditHead): string {
  if (log.length !== 16 || hash.length !== 32) throw invalidArgument("the head of an audit log is incomplete");
  return `from-${node}-${log.toHex()}-${hash.subarray(0, 8).toHex()}-`;
}

function decodeEnd(text: string): StoredEnd | undefined {
  const end = tryParseJson(text) as StoredEnd | undefined;
  const hasNumbers = end && [end.node, end.entries, end.untilMs].every(Number.isSafeInteger);
  return hasNumbers && /^[0-9a-f]{32} [0-9a-f]{64}$/.test(`${end.log} ${end.hash}`) ? end : undefined;
}

/** The files whose names begin with `prefix`, without it. */
function filesAt(files: AuditFiles, prefix: string): AuditFiles {
  return {
    cipher: undefined,
    list: async () =>
      (await files.list()).flatMap(({ name, bytes }) =>
        name.startsWith(prefix) ? { name: name.slice(prefix.length), bytes } : [],
      ),
    read: (name, offset, length) => files.read(prefix + name, offset, length),
    write: (name, offset, bytes) => files.write(prefix + name, offset, bytes),
    truncate: (name, bytes) => files.truncate(prefix + name, bytes),
    remove: (name) => files.remove(prefix + name),
  };
}
