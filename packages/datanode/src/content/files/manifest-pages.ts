/**
 * A very large file stores its list of extents in manifest pages, which are chunks themselves. The pages must be read
 * before the extents can be used.
 */
import {
  type CancelSignal,
  checkManifest,
  type ChunkRef,
  chunksOf,
  type Extent,
  extentBytes,
  invalidArgument,
  type Manifest,
  QuorumError,
  Semaphore,
} from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import { decodeManifest } from "@quorumfs/rpc";
import { type FileOwner, uploadName } from "../../store/chunks/chunk-key.js";
import type { ChunkLocations } from "../pieces/chunk-locations.js";
import type { PiecePeers } from "../pieces/piece-peers.js";

/** Extents of 5 TiB in chunks of 4 MiB take 5.3 MiB; this leaves room for shorter chunks. */
export const pagesBytesMax = 8 * 1024 * 1024;
// Decoding takes about 25 MiB per file, and few files have pages.
const readAtOnceMax = 1;

class UnreadablePage extends Error {}

/** Whether a manifest was found, but not its pages. After a loss, that can last. */
export function lacksPages(thrown: unknown): boolean {
  return thrown instanceof QuorumError && thrown.cause instanceof UnreadablePage;
}

export class ManifestPages {
  readonly #pieces: Pick<PiecePeers, "read">;
  readonly #locations: Pick<ChunkLocations, "nearestFirst" | "elsewhere">;
  readonly #reads = new Semaphore({ unitsMax: readAtOnceMax });

  constructor(options: {
    readonly pieces: Pick<PiecePeers, "read">;
    readonly locations: Pick<ChunkLocations, "nearestFirst" | "elsewhere">;
  }) {
    this.#pieces = options.pieces;
    this.#locations = options.locations;
  }

  /**
   * The extents of a file, from the manifest itself or from its pages; checked against the file's size.
   *
   * @throws QuorumError `invalid_argument`: the pages are invalid; `unavailable`: a page has no intact copy
   */
  async extentsOf(
    owner: FileOwner,
    file: { readonly manifest: Manifest; readonly size: number },
    signal: CancelSignal,
  ): Promise<readonly Extent[]> {
    const { manifest, size } = file;
    const { pages } = manifest;
    if (!pages) return manifest.extents;
    const pagedManifest = await this.#reads.run(
      async () => decodePages(await this.#read(owner, pages, signal)),
      signal,
    );
    if (pagedManifest.pages) throw invalidArgument("the pages of a manifest cannot have pages");
    checkManifest(pagedManifest, size);
    return pagedManifest.extents;
  }

  async #read(owner: FileOwner, pages: Extent, signal: CancelSignal): Promise<Uint8Array> {
    const length = extentBytes(pages);
    if (length > pagesBytesMax) {
      throw invalidArgument(`the manifest has ${length} bytes of pages; the limit is ${pagesBytesMax}`);
    }
    const bytes = Buffer.allocUnsafe(length);
    for (const page of chunksOf([pages], { offset: 0, length })) {
      await this.#readPage(owner, page, bytes.subarray(page.fileOffset, page.fileOffset + page.bytes), signal);
    }
    return bytes;
  }

  /** Reads from the first node that has a matching copy, normally a replica. */
  async #readPage(owner: FileOwner, page: ChunkRef, target: Uint8Array, signal: CancelSignal): Promise<void> {
    let lastError: QuorumError | undefined;
    for (const node of [...this.#locations.nearestFirst(page), ...this.#locations.elsewhere(page)]) {
      try {
        await this.#pieces.read(node, { owner, ...page }, { offset: 0, target }, signal);
        if (crc32c(target) === page.checksum) return;
      } catch (thrown) {
        lastError = QuorumError.from(thrown);
        if (signal.aborted) break;
      }
    }
    throw new QuorumError({
      code: "unavailable",
      message: `no DataNode has an intact copy of page ${page.index} of upload ${uploadName(page.upload)}; send it again`,
      cause: new UnreadablePage("a page of the manifest cannot be read", { cause: lastError }),
    });
  }
}

function decodePages(bytes: Uint8Array): Manifest {
  try {
    return decodeManifest(bytes);
  } catch (thrown) {
    const message = "the pages of the manifest are not valid";
    throw new QuorumError({ code: "invalid_argument", message, cause: thrown });
  }
}
