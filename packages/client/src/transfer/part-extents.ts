import { type Extent, extentBytes, invalidArgument, QuorumError } from "@quorumfs/core";
import type { UploadedPart } from "../model/uploaded-part.js";
import { readChunks } from "./append-base.js";
import { chunksOfPart } from "./part-chunks.js";
import type { PartScope } from "./part-scope.js";
import type { TransferContext } from "./transfer-context.js";

// How many checksum lists or small parts are fetched at once; each takes a few KiB.
const readsAtOnce = 16;

/** The extents of the parts, in order; empty parts have none. */
export async function extentsOfParts(
  context: TransferContext,
  scope: PartScope,
  parts: readonly UploadedPart[],
): Promise<readonly Extent[]> {
  return mapParts(parts, (part) => extentOf(context, scope, part));
}

/** The content of small parts. @throws QuorumError `invalid_argument` if one is not stored any more */
export async function readParts(
  context: TransferContext,
  scope: PartScope,
  parts: readonly UploadedPart[],
): Promise<Uint8Array> {
  const contents = await mapParts(parts, async (part) => {
    const extent = await extentOf(context, scope, part);
    return extent && readBack(context, scope, part, extent);
  });
  return Buffer.concat(contents);
}

/** Leaves out undefined results. */
async function mapParts<Result>(
  parts: readonly UploadedPart[],
  map: (part: UploadedPart) => Promise<Result | undefined>,
): Promise<Result[]> {
  const results: (Result | undefined)[] = [];
  for (let at = 0; at < parts.length; at += readsAtOnce) {
    results.push(...(await Promise.all(parts.slice(at, at + readsAtOnce).map(map))));
  }
  return results.filter((result) => result !== undefined);
}

async function extentOf(context: TransferContext, scope: PartScope, part: UploadedPart): Promise<Extent | undefined> {
  const chunks = chunksOfPart(part, scope.upload);
  switch (chunks.kind) {
    case "none":
      return undefined;
    case "inline":
      return chunks.extent;
    case "separate":
      return chunks.toExtent(await readBack(context, scope, part, chunks.list));
  }
}

/** Reads a small chunk of a part into memory. @throws QuorumError `invalid_argument` if it is not stored any more */
async function readBack(
  context: TransferContext,
  scope: PartScope,
  { proof }: UploadedPart,
  extent: Extent,
): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  const owner = { ...scope.owner, contentProof: proof };
  const source = { extents: [extent], offset: 0, length: extentBytes(extent), owner };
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
