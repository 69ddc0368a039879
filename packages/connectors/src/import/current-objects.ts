/**
 * A second opinion on what is current in a bucket.
 *
 * Stores differ most in how they list versions, and a comparison that reads the same listing as the copy agrees with
 * each of its mistakes. So this one asks through the oldest call, ListObjects, has its own parser, and continues after
 * the last key that it has seen instead of where the store says. Where the two sides' listings differ, a HEAD decides.
 */
import { invalidArgument, KeyedQueue, QuorumError, sideBySide } from "@quorumfs/core";
import { dateOf } from "../backup/adapters/host.js";
import { hasNewId, type Copy } from "../history/version.js";
import { inParallel } from "../in-parallel.js";
import { childrenOf, type S3Connection, textOf } from "../s3/adapters/s3-connection.js";
import { unlessMissing } from "../unless-missing.js";
import type { BucketPass } from "./bucket-pass.js";

interface CurrentObject {
  readonly key: string;
  /** Undefined where the store does not tell it. */
  readonly id?: string | undefined;
  readonly size: number | undefined;
  readonly etag: string;
  readonly modifiedMs: number;
}

interface Scope {
  /** Whether to leave out what applications have changed in the cluster since it was copied. */
  readonly allowsChanges: boolean;
  /** Gets a key that differs, before it is looked at once more and reported. */
  readonly mend?: ((key: string) => Promise<void>) | undefined;
}

/** Reports each key that differs, unless this pass has already. @returns the number of objects that agree */
export async function compareCurrent(pass: BucketPass, scope: Scope): Promise<number> {
  const { source, target, stopping, fail, hasFailed } = pass;
  const turns = new KeyedQueue();
  const agrees = async (key: string, mend: Scope["mend"]): Promise<boolean> => {
    if (hasFailed(key)) return false;
    const difference = await differenceAt(pass, key, scope);
    if (difference === undefined) return true;
    if (mend) return mend(key).then(() => agrees(key, undefined));
    await fail({ key }, difference);
    return false;
  };
  let agreeing = 0;
  const rows = sideBySide([listObjects(source.connection), target.current()], ({ key }) => key);
  await inParallel(rows, pass, async ([key, [object, copy]]) => {
    stopping.throwIfAborted();
    // SeaweedFS goes on listing an object from before versioning, even if it has been deleted since.
    const mayBeStale = source.facts.isVersioned && copy?.id === "null";
    const isSame =
      (object && copy && !mayBeStale && isSameVersion(object, copy)) ||
      (await turns
        .run(key, () => agrees(key, scope.mend))
        .catch(async (thrown: unknown) => {
          stopping.throwIfAborted();
          await fail({ key }, `it could not be compared: ${QuorumError.from(thrown).message}`);
        }));
    if (isSame && copy) agreeing += 1;
  });
  return agreeing;
}

async function differenceAt({ source, target }: BucketPass, key: string, scope: Scope): Promise<string | undefined> {
  await using copies = await target.history(key);
  const object = await headObject(source.connection, key);
  const copy = copies.newest?.isMarker ? undefined : copies.newest;
  if (object && copy ? isSameVersion(object, copy) : !object && !copy) return undefined;
  if (scope.allowsChanges && copies.newest?.isImported === false) {
    if (!object) return undefined;
    for await (const older of copies.oldestFirst()) if (isSameVersion(object, older)) return undefined;
  }
  if (!object) return "it is current in the cluster, but the source has no such object";
  return copy
    ? "the source has another current version than the cluster"
    : "the source has it, and the cluster lacks it";
}

function isSameVersion({ id, size, etag, modifiedMs }: CurrentObject, copy: Copy): boolean {
  return (
    (id === undefined || id === copy.id || hasNewId(copy)) &&
    (size ?? copy.size) === copy.size &&
    (size === 0 || etag === copy.etag) &&
    // Stores round to seconds, in either direction.
    Math.abs(modifiedMs - copy.modifiedMs) <= 1000
  );
}

async function headObject(connection: S3Connection, key: string): Promise<CurrentObject | undefined> {
  const { header } = (await unlessMissing(connection.call({ method: "HEAD", key }))) ?? {};
  if (!header) return undefined;
  return {
    key,
    id: header("x-amz-version-id") || undefined,
    // Any other length may be that of an object which the store has unpacked.
    size: header("content-length") === "0" ? 0 : undefined,
    etag: header("etag").replaceAll(/^W\/|"/g, ""),
    modifiedMs: dateOf(header("last-modified")).getTime(),
  };
}

async function* listObjects(connection: S3Connection): AsyncGenerator<CurrentObject> {
  for (let marker = ""; ;) {
    const query = { "encoding-type": "url", ...(marker !== "" && { marker }) };
    const { document } = await connection.call({ method: "GET", query });
    if (document?.name !== "ListBucketResult") throw invalidArgument("the source does not answer ListObjects");
    const isEncoded = textOf(document, "EncodingType") === "url";
    const markerBefore = marker;
    for (const object of childrenOf(document, "Contents")) {
      let key = textOf(object, "Key");
      try {
        marker = key = isEncoded ? decodeURIComponent(key.replaceAll("+", " ")) : key;
      } catch {
        // A key that is not UTF-8 is reported in its escaped form.
      }
      const [size, etag] = [Number(textOf(object, "Size")), textOf(object, "ETag").replaceAll('"', "")];
      yield { key, size, etag, modifiedMs: dateOf(textOf(object, "LastModified")).getTime() };
    }
    if (textOf(document, "IsTruncated") !== "true") return;
    // A page is empty if the store has met only deleted objects.
    if (marker === markerBefore) marker = textOf(document, "NextMarker");
    if (marker === markerBefore || marker === "") throw invalidArgument("the source's listing makes no progress");
  }
}
