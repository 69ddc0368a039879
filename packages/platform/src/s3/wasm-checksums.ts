/** The checksums that Node.js lacks, and that only WebAssembly computes fast enough. */
import type { IHasher } from "hash-wasm";
import type { ChecksumAlgorithm } from "./checksum-algorithm.js";

// Loaded on first use, so that other programs do not pay for it.
const library = () => import("hash-wasm");
const creators: { readonly [algorithm in ChecksumAlgorithm]?: () => Promise<IHasher> } = {
  // The polynomial is reflected, as the library wants it.
  CRC64NVME: async () => (await library()).createCRC64("9a6c9329ac4bc9b5"),
  XXHASH64: async () => (await library()).createXXHash64(),
  XXHASH3: async () => (await library()).createXXHash3(),
  XXHASH128: async () => (await library()).createXXHash128(),
};

// All requests share one hasher for each algorithm: it takes 20 ms to create, and its state is small enough to swap.
const hashers = new Map<ChecksumAlgorithm, IHasher>();
const loading = new Map<ChecksumAlgorithm, Promise<unknown>>();

/** Await this before computing the first checksum with an algorithm. */
export function loadChecksum(algorithm: ChecksumAlgorithm): Promise<unknown> | undefined {
  if (hashers.has(algorithm)) return undefined;
  const started = loading.get(algorithm) ?? creators[algorithm]?.().then((hasher) => hashers.set(algorithm, hasher));
  if (started) loading.set(algorithm, started);
  return started;
}

export class WasmChecksum {
  readonly #algorithm: ChecksumAlgorithm;
  #state: Uint8Array | undefined;

  constructor(algorithm: ChecksumAlgorithm) {
    this.#algorithm = algorithm;
  }

  update(bytes: Uint8Array): void {
    this.#state = this.#resume().update(bytes).save();
  }

  /** Big-endian, in base64. */
  digest(): string {
    return Buffer.from(this.#resume().digest("binary")).toString("base64");
  }

  #resume(): IHasher {
    const hasher = hashers.get(this.#algorithm);
    if (!hasher) throw new Error("loadChecksum must be called first");
    return this.#state ? hasher.load(this.#state) : hasher.init();
  }
}
