import { type Extent, sameBytes } from "@quorumfs/core";
import { uploadName } from "../../store/chunks/chunk-key.js";

/**
 * Finds an extent that a new version must not use. Chunks reused from the base version must match in size and checksum.
 * An extent may be reused in part, as when an append fills up a short last chunk.
 *
 * @param options.own the upload of the new version
 * @param options.current the extents of the base version
 * @returns an extent that belongs neither to `own` nor to `current`, if there is one
 */
export function foreignExtentIn(
  extents: readonly Extent[],
  options: { readonly own: Uint8Array; readonly current: readonly Extent[] },
): Extent | undefined {
  const { own, current } = options;
  const byUpload = Map.groupBy(current, (extent) => uploadName(extent.upload));
  return extents.find((extent) => {
    if (sameBytes(extent.upload, own)) return false;
    return !(byUpload.get(uploadName(extent.upload)) ?? []).some((whole) => contains(whole, extent));
  });
}

function contains(whole: Extent, part: Extent): boolean {
  const start = part.first - whole.first;
  const count = part.checksums.length;
  const chunksAfter = whole.checksums.length - start - count;
  if (start < 0 || chunksAfter < 0) return false;
  if (count > 1 && part.chunkBytes !== whole.chunkBytes) return false;
  if (part.lastBytes !== (chunksAfter === 0 ? whole.lastBytes : whole.chunkBytes)) return false;
  return part.checksums.every((checksum, index) => checksum === whole.checksums[start + index]);
}
