import { type Extent, extentsBytes, invalidArgument, QuorumError } from "@quorumfs/core";
import type { UploadedPart } from "../model/uploaded-part.js";
import { readChunks } from "./append-base.js";
import { chunksOfPart } from "./part-chunks.js";
import type { PartScope } from "./part-scope.js";
import type { TransferContext } from "./transfer-context.js";

// How many checksum lists are fetched at once; each takes a few KiB.
const listsAtOnce = 16;

/** The extents of the parts, in order; empty parts have none. */
export async function extentsOfParts(
  context: TransferContext,
  scope: PartScope,
  parts: readonly UploadedPart[],
): Promise<readonly Extent[]> {
  const extents: (Extent | undefined)[] = [];
  for (let at = 0; at < parts.length; at += listsAtOnce) {
    const batch = parts.slice(at, at + listsAtOnce).map((part) => extentOf(context, scope, part));
    extents.push(...(await Promise.all(batch)));
  }
  return extents.filter((extent) => extent !== undefined);
}

async function extentOf(context: TransferContext, scope: PartScope, part: UploadedPart): Promise<Extent | undefined> {
  const chunks = chunksOfPart(part, scope.upload);
  switch (chunks.kind) {
    case "none":
      return undefined;
    case "inline":
      return chunks.extent;
    case "separate":
      return chunks.toExtent(await readExtents(context, scope, [chunks.list]));
  }
}

/** Reads small content into memory. @throws QuorumError `invalid_argument` if it is not stored any more */
export async function readExtents(
  context: TransferContext,
  scope: PartScope,
  extents: readonly Extent[],
): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  const source = { extents, offset: 0, length: extentsBytes(extents), owner: scope.owner };
  try {
    await readChunks(context, scope, source, async (next) => {
      for (let piece = await next(); piece; piece = await next()) pieces.push(piece);
    });
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    throw error.code === "corrupt" ? lostPartError(`a part of ${scope.name}`) : error;
  }
  return Buffer.concat(pieces);
}

export function lostPartError(part: string): QuorumError {
  return invalidArgument(`${part} is not stored any more; send it again`);
}
