/**
 * Admits transfers by the memory that they take. The SDK has budgets for the content that it reads ahead or stages. But
 * each transfer also holds the buffers of its connection and its cipher, for as long as its client likes.
 *
 * The amounts are estimates, taken before a transfer begins. The process's real size would show a burst too late.
 */
import { type ShareCounts, type Sharer, Shares } from "@quorumfs/core";
import { memoryLimitBytes } from "@quorumfs/platform";
import { S3Error } from "../s3-error.js";

const kib = 1024;
const mib = 1024 * kib;

/** For content of this size, as measured with slow clients over TLS. Erasure coding stays within the SDK's budgets. */
const bytesFor = {
  upload: (size) => 64 * kib + Math.min(size, 192 * kib),
  download: (size) => 64 * kib + Math.min(size, 192 * kib),
  /** Fragments are collected for the hash or the cipher, and then wait for the other side. */
  encryption: (size) => Math.min(2 * size, 384 * kib),
  decryption: (size) => 256 * kib + Math.min(size, 384 * kib),
  /** It is read whole. */
  document: (size) => size,
} satisfies Record<string, (size: number) => number>;

export type MemoryUse = keyof typeof bytesFor;

/** Content up to this size takes less than its connection does anyway. */
const uncountedBytesMax = 32 * kib;
/** What a server needs without any transfer. */
const baseBytes = 160 * mib;
const budgetBytesMin = 32 * mib;

/** Half of the rest is left for the SDK's budgets, the DataNode, garbage and the page cache. */
export function transferBudgetBytes(): number {
  return Math.max(budgetBytesMin, (memoryLimitBytes - baseBytes) / 2);
}

export class TransferMemory {
  /** In KiB, since threads count in 32 bits. */
  readonly #shares: Shares;

  /** @param counts set if other threads share the budget */
  constructor(budgetBytes: number, counts?: ShareCounts) {
    this.#shares = new Shares(Math.ceil(budgetBytes / kib), undefined, counts);
  }

  /** Small content is always admitted. @param size undefined if it is not known */
  static counts(size: number | undefined): boolean {
    return size === undefined || size > uncountedBytesMax;
  }

  /**
   * @returns the function that gives the memory back
   * @throws S3Error `SlowDown`
   */
  take(sharer: Sharer, use: MemoryUse, size = Infinity): () => void {
    const giveBack = this.#shares.tryTake(sharer, Math.ceil(bytesFor[use](size) / kib));
    if (giveBack) return giveBack;
    throw new S3Error("SlowDown", "Other transfers take all the memory of this gateway. Please try again.", {
      headers: { "Retry-After": 1 },
    });
  }
}
