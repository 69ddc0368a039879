import { checkManifest, type Extent, extentBytes, type Manifest, QuorumError } from "@quorumfs/core";
import { decodeManifest } from "@quorumfs/rpc";
import { Download } from "./download.js";
import type { Lifetime } from "./lifetime.js";
import type { ChunkOwner } from "./chunk-owner.js";
import type { TransferContext } from "./transfer-context.js";

// The same limit as the DataNodes'. The extents of a 5 TiB file in chunks of 4 MiB take only 5.3 MiB.
const pagesBytesMax = 16 * 1024 * 1024;

/**
 * The extents of a file: from its manifest or, for a very large file, from the manifest's pages.
 *
 * @throws QuorumError `corrupt`, `unavailable`, or why the lifetime has ended
 */
export async function extentsOf(
  context: TransferContext,
  file: { readonly name: string; readonly owner: ChunkOwner; readonly size: number; readonly manifest: Manifest },
  call: { readonly timeoutMs: number; readonly lifetime: Lifetime },
): Promise<readonly Extent[]> {
  const { name, owner, size, manifest } = file;
  if (!manifest.pages) return manifest.extents;
  const extents = [manifest.pages];
  const length = extentBytes(manifest.pages);
  if (length > pagesBytesMax)
    throw corrupt(`the manifest of ${name} has ${length} bytes; the limit is ${pagesBytesMax}`);
  const pages = Buffer.allocUnsafe(length);
  await call.lifetime.withChild(async (lifetime) => {
    const range = { offset: 0, length };
    const { timeoutMs } = call;
    const download = new Download(context, { name, owner, extents, range, timeoutMs, lifetime });
    let filled = 0;
    for (let piece = await download.next(); piece; piece = await download.next()) {
      pages.set(piece, filled);
      filled += piece.length;
    }
  });
  const inner = decodeManifest(pages);
  if (inner.pages) throw corrupt(`the manifest of ${name} is nested too deeply`);
  checkManifest(inner, size);
  return inner.extents;
}

function corrupt(message: string): QuorumError {
  return new QuorumError({ code: "corrupt", message });
}
