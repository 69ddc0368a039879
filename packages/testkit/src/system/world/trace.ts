import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";

const timeBuffer = new Float64Array(1);
const timeBytes = Buffer.from(timeBuffer.buffer);

/** Records a run as a checksum, which must be the same for the same seed, and optionally as text. */
export class Trace {
  readonly #lines: string[] | undefined;
  #checksum = 0;
  #events = 0;

  constructor(options: { readonly readable: boolean }) {
    this.#lines = options.readable ? [] : undefined;
  }

  get lines(): readonly string[] {
    return this.#lines ?? [];
  }

  /** Covers all events so far, in order. */
  get checksum(): string {
    return this.#checksum.toString(16).padStart(8, "0");
  }

  get events(): number {
    return this.#events;
  }

  addToChecksum(atMs: number, event: Uint8Array | string): void {
    this.#events += 1;
    timeBuffer[0] = atMs;
    this.#checksum = crc32(event, crc32(timeBytes, this.#checksum));
  }

  /** @param line evaluated only if the trace is readable */
  log(atMs: number, line: () => string): void {
    this.#lines?.push(`${(atMs / 1000).toFixed(6).padStart(12)}  ${line()}`);
  }
}
