/** Asks the source for the sizes of an object's parts, which its ETag and checksum depend on. */
import type { SourceVersion } from "../history/version.js";
import { inParallel } from "../in-parallel.js";
import { childrenOf, textOf } from "../s3/adapters/s3-connection.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import type { SourceBucket } from "./source-bucket.js";

/** For each object. At 30 ms a request, the 10,000 parts that S3 allows then take under 40 seconds. */
const parallel = 8;

/** @returns 0 unless it was uploaded in parts */
export function partsCountOf({ etag }: SourceVersion): number {
  return Number(/-(\d+)$/.exec(etag)?.[1] ?? 0);
}

/** @returns undefined unless it was uploaded in parts, and the store tells their sizes */
export async function partSizesOf(source: SourceBucket, version: SourceVersion): Promise<number[] | undefined> {
  const count = partsCountOf(version);
  if (count <= 1) return count === 1 ? [version.size] : undefined;
  const isComplete = (sizes: readonly number[]): boolean =>
    sizes.length === count && sizes.reduce((sum, size) => sum + size, 0) === version.size;
  // MinIO tells all sizes at once, also where the part numbers have gaps. Amazon S3 does so only with checksums.
  if (source.isMinio || version.extras) {
    const headers = { "x-amz-object-attributes": "ObjectParts", "x-amz-max-parts": "10000" };
    const answer = await source
      .ask(version, "attributes", headers)
      .catch((thrown: unknown) => (S3Refusal.of(thrown)?.isDenial ? undefined : unlessUnsupported(thrown)));
    const sizes = childrenOf(childrenOf(answer, "ObjectParts")[0], "Part").map((part) => Number(textOf(part, "Size")));
    if (isComplete(sizes)) return sizes;
  }
  const sizes: number[] = [];
  let isTold = true;
  const ask = async (index: number): Promise<void> => {
    const query = { partNumber: String(index + 1) };
    const part = await source.open(version, { method: "HEAD", query }).catch(unlessUnsupported);
    part?.discard();
    const length = part?.headers["x-amz-mp-parts-count"] && part.headers["content-length"];
    if (length) sizes[index] = Number(length);
    else isTold = false;
  };
  function* others(): Generator<number> {
    for (let index = 1; index < count; index += 1) {
      if (!isTold) return;
      yield index;
    }
  }
  await ask(0);
  await inParallel(others(), { parallel }, ask);
  return isTold && isComplete(sizes) ? sizes : undefined;
}

function unlessUnsupported(thrown: unknown): undefined {
  const refusal = S3Refusal.of(thrown);
  if (!refusal?.isUnsupported && refusal?.status !== 416) throw thrown;
  return undefined;
}
