/**
 * The text of an audit log: JSON lines, sealed in blocks.
 *
 * ```
 * {"log":"8c…","entries":0,"hash":"000…","at":1766480000000}        each file begins with its position in the chain
 * {"at":1766480000123,"key":"ci","op":"put","bucket":"builds",…}
 * {"sealed":1,"at":1766480000323,"hash":"5d…"}                      after each block: entries so far, and the hash
 * ```
 *
 * Each hash covers the previous hash and all text since, including the numbers on its own line. Changing, removing or
 * reordering anything therefore changes every later hash, which anyone who has kept one of them can detect.
 * Verification needs no key, even if the entries are encrypted.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";

/** A position in the hash chain. */
export interface AuditPoint {
  /** Number of entries before this position. */
  readonly entries: number;
  /** In hexadecimal. */
  readonly hash: string;
}

/** The first line of a log file. */
export interface AuditFileStart extends AuditPoint {
  /** The log's id, in hexadecimal. A log that is started afresh gets a new id. */
  readonly log: string;
  readonly atMs: number;
}

/** The line that ends a block. It records the chain's position after the block. */
export interface AuditSeal extends AuditPoint {
  readonly atMs: number;
  /** Set when the node closed the log cleanly, so no later entries are missing. */
  readonly isClosing: boolean;
}

export interface SealedBlock {
  readonly seal: AuditSeal;
  /** The lines before the seal. */
  readonly text: Buffer;
  /** Size of the whole block, including its seal. */
  readonly bytes: number;
  /** Whether the hash matches, which shows that nothing was changed since the previous seal. */
  readonly isWhole: boolean;
}

export const firstAuditPoint: AuditPoint = { entries: 0, hash: "0".repeat(64) };

/** Nodes write smaller blocks, so this much text without a seal was not written by a node. */
const blockBytesMax = 16 * 1024 * 1024;

const sealStart = Buffer.from('\n{"sealed":');
const sealPattern = /^\{"sealed":(\d{1,15}),"at":(\d{1,15}),("closed":true,)?"hash":"([0-9a-f]{64})"\}$/;
const startPattern = /^\{"log":"([0-9a-f]{32})","entries":(\d{1,15}),"hash":"([0-9a-f]{64})","at":(\d{1,15})\}$/;

export function auditFileStart({ log, entries, hash, atMs }: AuditFileStart): string {
  return `{"log":"${log}","entries":${entries},"hash":"${hash}","at":${atMs}}\n`;
}

/** Parses the first line of a log file; returns undefined if it is malformed. */
export function readAuditFileStart(line: string): AuditFileStart | undefined {
  const [, log, entries, hash, at] = startPattern.exec(line) ?? [];
  if (log === undefined || hash === undefined) return undefined;
  return { log, entries: Number(entries), hash, atMs: Number(at) };
}

/**
 * Appends a seal to a block, ready to be written.
 *
 * @param text whole lines, each ending in a newline
 */
export function sealAuditBlock(
  text: Uint8Array | string,
  options: {
    readonly before: AuditPoint;
    readonly entries: number;
    readonly atMs: number;
    readonly isClosing?: boolean;
  },
): { readonly bytes: Buffer; readonly seal: AuditSeal } {
  const { before, entries, atMs, isClosing = false } = options;
  const hashedBytes = Buffer.concat([
    typeof text === "string" ? Buffer.from(text) : text,
    Buffer.from(sealPrefix({ entries, atMs, isClosing })),
  ]);
  const hash = hashOf(before.hash, hashedBytes);
  const bytes = Buffer.concat([hashedBytes, Buffer.from(`${hash}"}\n`)]);
  return { bytes, seal: { entries, atMs, isClosing, hash } };
}

function sealPrefix({ entries, atMs, isClosing }: Omit<AuditSeal, "hash">): string {
  return `{"sealed":${entries},"at":${atMs},${isClosing ? '"closed":true,' : ""}"hash":"`;
}

function hashOf(previousHash: string, hashedBytes: Uint8Array): string {
  return createHash("sha256").update(Buffer.from(previousHash, "hex")).update(hashedBytes).digest("hex");
}

/** Reads a log in fragments of any size, and verifies it block by block. */
export class AuditChainReader {
  #hash: string;
  #pending: Buffer = Buffer.alloc(0);
  /** `#pending` has no seal before this offset. */
  #searchOffset = 0;
  /** Bytes of the current block that were discarded because it is too large. */
  #skippedBytes = 0;

  /** @param hash the chain's hash at the start of the text; see `readAuditFileStart` */
  constructor(hash: string) {
    this.#hash = hash;
  }

  /** Returns the blocks that these bytes complete. After a corrupt block, verification resumes from its seal. */
  read(bytes: Uint8Array): readonly SealedBlock[] {
    this.#pending = this.#pending.length === 0 ? Buffer.from(bytes) : Buffer.concat([this.#pending, bytes]);
    const blocks: SealedBlock[] = [];
    for (let block = this.#nextBlock(); block; block = this.#nextBlock()) blocks.push(block);
    // Dropping these bytes makes the next seal fail, which is enough to report the damage.
    if (this.#pending.length > blockBytesMax) {
      this.#skippedBytes += this.#pending.length;
      this.#drop(this.#pending.length);
    }
    return blocks;
  }

  #nextBlock(): SealedBlock | undefined {
    for (;;) {
      const lineEnd = this.#pending.indexOf(sealStart, this.#searchOffset);
      // A block without entries is nothing but its seal.
      const isSealFirst = this.#searchOffset === 0 && startsWithSeal(this.#pending);
      const start = isSealFirst ? 0 : lineEnd + 1;
      if (!isSealFirst && lineEnd < 0) {
        this.#searchOffset = Math.max(this.#searchOffset, this.#pending.length - sealStart.length);
        return undefined;
      }
      const end = this.#pending.indexOf("\n", start);
      if (end < 0) return undefined;
      const seal = readSeal(this.#pending.toString("latin1", start, end));
      if (seal) return this.#takeBlock(seal, { start, end: end + 1 });
      this.#searchOffset = end;
    }
  }

  #takeBlock(seal: AuditSeal, line: { readonly start: number; readonly end: number }): SealedBlock {
    const text = this.#pending.subarray(0, line.start);
    const hashedBytes = this.#pending.subarray(0, line.start + sealPrefix(seal).length);
    const isWhole = hashOf(this.#hash, hashedBytes) === seal.hash;
    const bytes = this.#skippedBytes + line.end;
    this.#hash = seal.hash;
    this.#skippedBytes = 0;
    this.#drop(line.end);
    return { seal, text, bytes, isWhole };
  }

  #drop(bytes: number): void {
    this.#pending = this.#pending.subarray(bytes);
    this.#searchOffset = 0;
  }
}

function startsWithSeal(text: Buffer): boolean {
  return text.subarray(0, sealStart.length - 1).equals(sealStart.subarray(1));
}

function readSeal(line: string): AuditSeal | undefined {
  const [, entries, at, closed, hash] = sealPattern.exec(line) ?? [];
  if (hash === undefined) return undefined;
  return { entries: Number(entries), atMs: Number(at), isClosing: closed !== undefined, hash };
}
