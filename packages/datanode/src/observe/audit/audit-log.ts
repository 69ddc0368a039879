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
import { type CancelTimer, noop, QuorumError, type Random } from "@quorumfs/core";
import { auditFileStart, type AuditPoint, firstAuditPoint, sealAuditBlock } from "@quorumfs/security";
import { type AuditBlock, AuditBlocks } from "./audit-blocks.js";
import { type AuditSegment, findAudit, isSegmentFull, segmentName } from "./audit-segments.js";
import { type AuditPosition, StoredLog, type StoredLogOptions } from "./stored-log.js";

const writeEveryMs = 500;
const retryAfterMs = 1000;
/** About 50,000 entries. Operations that are already running may still add theirs. */
const waitingBytesMax = 16 * 1024 * 1024;

export interface AuditLogOptions extends StoredLogOptions {
  readonly random: Random;
}

export class AuditLog extends StoredLog {
  readonly #options: AuditLogOptions;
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
  /** Set while the log is being handed over, which ends it. */
  isLeaving = false;
  readonly counts = { entries: 0, bytes: 0, failures: 0 };

  private constructor(options: AuditLogOptions, existingLog: Awaited<ReturnType<typeof findAudit>>, name: string) {
    super(options, existingLog?.segments ?? []);
    this.#options = options;
    this.#name = name;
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
    if (this.isLeaving) return "the node is leaving the cluster";
    return this.#blocks.bytes > waitingBytesMax ? "its disk is too slow" : undefined;
  }

  /** Whether the log should take only what is needed to make room on its volume. */
  get isShortOfRoom(): boolean {
    return this.#options.files.hasRoom?.() === false;
  }

  get position(): AuditPosition | undefined {
    return this.segments.length === 0 ? undefined : { log: this.#name, ...this.#durableEnd };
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

  /** Writes pending entries. Never rejects; failures show in {@link refusal}. */
  async flush(): Promise<void> {
    await this.#writing;
    if (!this.#isClosed) await this.#write();
  }

  /** Rotates an old, idle file so that it can expire. */
  rotateIfIdle(): void {
    const last = this.segments.at(-1);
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
    this.#cancelTimer = undefined;
    // If entries could not be written, leave the log unclosed, so that the next start notes the gap.
    if (this.segments.length === 0 || !this.#blocks.isEmpty) return;
    await this.#store({ text: new Uint8Array(0), entries: 0 }, true).catch(noop);
  }

  /** Whether all entries are on disk. */
  get isWritten(): boolean {
    return this.#blocks.isEmpty;
  }

  /** Continues a log that was closed for a handover. */
  reopen(): void {
    this.#isClosed = false;
    if (!this.#blocks.isEmpty) this.#schedule(writeEveryMs);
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
    if (segment !== this.segments.at(-1)) this.segments.push(segment);
    segment.bytes += bytes.length;
    this.#durableEnd = point;
    this.#pendingWrite = undefined;
    this.counts.bytes += bytes.length;
  }

  #seal({ text, entries }: AuditBlock, isClosing: boolean): SealedWrite {
    const { files, clock } = this.#options;
    const before = this.#durableEnd;
    const atMs = clock.wallMs();
    const last = this.segments.at(-1);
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
