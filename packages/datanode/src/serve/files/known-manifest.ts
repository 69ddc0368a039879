/**
 * The manifest of 10,000 parts has 400 KB, and takes far longer to load, check and decode than a small range of the
 * file. So a client keeps it, and names it by a tag in its next read. That read is voted on like any other, but loads
 * the content only if it finds another version.
 */
import { type BucketId, blockOf, noop, type Value } from "@quorumfs/core";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done, ReadRequest, ReadResult } from "../../vote/coordinator/operations.js";

const noBytes = new Uint8Array(0);

/**
 * Among the values of one path, equal tags mean equal content. The ballot alone would not do: a recreated bucket counts
 * anew, and so does the register of each older version. Time and hash cover a store that was restored from a copy.
 */
export function manifestTagOf(bucket: BucketId, value: Value): string {
  const { counter, node, incarnation } = value.version;
  const hash = Buffer.from(value.etag).toString("base64");
  return [bucket, blockOf(value).id, counter, node, incarnation, value.modifiedAtMs, hash].join();
}

/** The fields of an answer to a read. @param known the request's `known_manifest` */
export function contentFields(bucket: BucketId, value: Value, known: string | undefined) {
  const { content } = value;
  return {
    content: content.kind === "inline" ? content.bytes : noBytes,
    manifest: content.kind === "manifest" ? content.bytes : noBytes,
    manifestTag: known === undefined || content.kind === "inline" ? undefined : manifestTagOf(bucket, value),
  };
}

/** Reads the current value, with its content unless it has the tag `known`. */
export function readUnlessKnown(
  coordinator: Pick<Coordinator, "read">,
  { request, known }: { readonly request: ReadRequest; readonly known: string },
  done: Done<ReadResult>,
): CancelOperation {
  let cancelSecond: CancelOperation = noop;
  const cancelFirst = coordinator.read({ ...request, withContent: false }, (error, found) => {
    if (!found || manifestTagOf(request.bucket.id, found.value) === known) done(error, found);
    else cancelSecond = coordinator.read(request, done);
  });
  return () => {
    cancelFirst();
    cancelSecond();
  };
}
