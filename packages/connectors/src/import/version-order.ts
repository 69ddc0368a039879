/**
 * S3 lists the versions of a key newest first. SeaweedFS lists the `null` version last, whatever its age, and always
 * calls it the latest. Google lists the oldest first.
 */
import { invalidArgument } from "@quorumfs/core";
import type { SourceVersion } from "../history/version.js";

/** A longer history is passed on as it comes. */
const sortedMax = 10_000;

export async function* newestFirst(listing: AsyncIterable<SourceVersion>): AsyncGenerator<SourceVersion> {
  let [key, count, held] = ["", 0, Array.of<SourceVersion>()];
  for await (const version of listing) {
    if (version.key !== key) {
      yield* sorted(held);
      [key, count, held] = [version.key, 0, []];
    }
    held.push(version);
    if ((count += 1) <= sortedMax) continue;
    if (held.some(({ isLatest }, index) => isLatest && (index > 0 || count > held.length)))
      throw invalidArgument(`the source lists the versions of ${key} out of order, and has too many to sort`);
    yield* held.splice(0);
  }
  yield* sorted(held);
}

function sorted(versions: readonly SourceVersion[]): readonly SourceVersion[] {
  if (!versions.some(({ isLatest }, index) => isLatest && index > 0)) return versions;
  const claims = versions.filter(({ isLatest }) => isLatest);
  const [latest = claims[0], rival] = claims.filter(({ id }) => id !== "null");
  // Then the store has begun the key again, which `historiesOf` expects.
  if (!latest || rival || new Set(versions.map(({ id }) => id)).size < versions.length) return versions;
  const older = versions.filter((version) => version !== latest).sort((a, b) => b.modifiedMs - a.modifiedMs);
  return [latest, ...older.map((version) => ({ ...version, isLatest: false }))];
}
