import {
  type Condition,
  firstPageIndex,
  invalidArgument,
  type Manifest,
  type QuorumError,
  sameBytes,
} from "@quorumfs/core";

/** More would not fit into one KEEP notice. A file with this many appends should be rewritten. */
export const extentsMax = 65_536;

export interface UploadNames {
  readonly requestId: Uint8Array;
  /** See `Mutation.upload`. */
  readonly upload?: Uint8Array | undefined;
}

/** The upload that holds a put's new chunks. */
export function uploadOf({ upload, requestId }: UploadNames): Uint8Array {
  return upload ?? requestId;
}

/**
 * Checks which uploads a mutation references. A mutation may use its own upload: it is applied at most once, so that
 * upload can never be needed again after it has been retired. If the mutation is conditional on a version, it may also
 * use that version's uploads.
 *
 * A long manifest stores its list of extents in extra chunks, its `pages`. These must belong to the mutation's own
 * upload, and are numbered from `firstPageIndex` so that they cannot collide with the chunks of the file's content.
 *
 * @throws QuorumError `invalid_argument`
 */
export function checkUploads(manifest: Manifest, mutation: UploadNames & { readonly condition: Condition }): void {
  const { extents, pages } = manifest;
  const { condition } = mutation;
  const own = uploadOf(mutation);
  if (extents.length > extentsMax)
    throw invalidManifest(`it has ${extents.length} extents; the limit is ${extentsMax}`);
  for (const { upload, first, checksums } of extents) {
    if (first + checksums.length > firstPageIndex)
      throw invalidManifest("chunks of the file use indices that are reserved for pages");
    if (condition.kind === "version" || sameBytes(upload, own)) continue;
    throw invalidManifest("it has chunks of an upload other than the request's, which is allowed only with if_version");
  }
  if (!pages) return;
  if (!sameBytes(pages.upload, own)) throw invalidManifest("its pages belong to an upload other than the request's");
  if (pages.first < firstPageIndex)
    throw invalidManifest(`the indices of pages must start at ${firstPageIndex} or above`);
}

function invalidManifest(reason: string): QuorumError {
  return invalidArgument(`invalid manifest: ${reason}`);
}
