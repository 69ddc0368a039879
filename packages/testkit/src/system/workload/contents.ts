import { Buffer } from "node:buffer";
import { hash } from "node:crypto";

/** The smallest content that is stored as chunks instead of inline with votes. */
const largeBytesMin = 128 * 1024 + 1;

/** The maximum length of an id. */
const idBytesMax = 64;

/**
 * Self-describing file contents, so that a reader can tell which writes produced one and whether any byte is wrong. A
 * content is the fragment written by a put, followed by those of appends. Its name is the ids of its fragments, joined
 * with `+`.
 */
export class Contents {
  readonly #fragments = new Map<string, Buffer>();
  readonly #etags = new Map<string, string>();
  readonly #nameByEtag = new Map<string, string>();

  /** Creates a unique fragment. @param size in bytes; increased if needed to fit the id */
  make(id: string, size: number): Buffer {
    const line = `${id}|`;
    const fragment = Buffer.alloc(Math.max(line.length, size), line);
    this.#fragments.set(id, fragment);
    this.#register(id, fragment);
    return fragment;
  }

  static largeSize(extraBytes: number, leastBytes = largeBytesMin): number {
    return leastBytes + extraBytes;
  }

  etagOf(name: string): string {
    return this.#etags.get(name) ?? "";
  }

  nameByEtag(etag: string): string | undefined {
    return this.#nameByEtag.get(etag);
  }

  /** The name of a content, or undefined if it is not an exact concatenation of known fragments. */
  identify(content: Uint8Array): string | undefined {
    const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
    const ids: string[] = [];
    for (let offset = 0; offset < bytes.length;) {
      const id =
        bytes
          .subarray(offset, offset + idBytesMax)
          .toString("latin1")
          .split("|")[0] ?? "";
      const fragment = this.#fragments.get(id);
      if (!fragment || !bytes.subarray(offset, offset + fragment.length).equals(fragment)) return undefined;
      ids.push(id);
      offset += fragment.length;
    }
    const name = ids.join("+");
    if (!this.#etags.has(name)) this.#register(name, bytes);
    return name === "" ? undefined : name;
  }

  /** The name of the content that results from appending a fragment. */
  append(name: string, id: string): string {
    const appendedName = `${name}+${id}`;
    if (!this.#etags.has(appendedName)) {
      this.#register(
        appendedName,
        Buffer.concat(appendedName.split("+").map((fragmentId) => this.#fragments.get(fragmentId) ?? Buffer.alloc(0))),
      );
    }
    return appendedName;
  }

  #register(name: string, content: Buffer): void {
    const etag = hash("sha256", content);
    this.#etags.set(name, etag);
    this.#nameByEtag.set(etag, name);
  }
}
