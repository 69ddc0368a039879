/** Pages of JSON in a temporary file. The file has no name, so it disappears with the process. */
import { randomUUID } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert } from "@quorumfs/core";

export class PageFile<Page> {
  readonly #handle: FileHandle;
  readonly #spans: { readonly offset: number; readonly length: number }[] = [];
  #size = 0;

  private constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  static async open<Page>(): Promise<PageFile<Page>> {
    const path = join(tmpdir(), `quorumfs-import-${randomUUID()}`);
    const handle = await open(path, "ax+", 0o600);
    await unlink(path);
    return new PageFile(handle);
  }

  async add(page: Page): Promise<void> {
    const bytes = Buffer.from(JSON.stringify(page));
    await this.#handle.appendFile(bytes);
    this.#spans.push({ offset: this.#size, length: bytes.length });
    this.#size += bytes.length;
  }

  async *lastToFirst(): AsyncGenerator<Page> {
    for (const { offset, length } of this.#spans.toReversed()) {
      const { buffer, bytesRead } = await this.#handle.read(Buffer.alloc(length), 0, length, offset);
      assert(bytesRead === length, "a page is read as it was written");
      yield JSON.parse(buffer.toString()) as Page;
    }
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}
