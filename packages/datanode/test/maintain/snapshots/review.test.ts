import { expect, test } from "@jest/globals";
import { CancelSource, entryPath, preservedId, withBlock } from "@quorumfs/core";
import { SnapshotServiceService } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { snapshotRoutes } from "../../../src/maintain/snapshots/snapshot-routes.js";

function entry(path: string, id: number, original?: object) {
  const attributes = withBlock(new Map(), { id, revision: 1, original });
  return { path: entryPath(path, id), value: { kind: "live", size: 200_000, attributes } };
}

const spans = (count: number) => Array.from({ length: count }, (_, at) => ({ from: count - at - 1, to: count - at }));
const preserved = (path: string, count: number) => spans(count).map((span) => entry(path, preservedId(span), span));
const older = (path: string, count: number) => spans(count).map(({ to }) => entry(path, to));

test("freeing snapshots skips long histories, and sweeps a file once for each page", async () => {
  // The second page ends among what is preserved of c.
  const entries = [...preserved("a", 3), ...older("a", 5000), ...older("b", 998), ...preserved("c", 4)];
  const bucket = { id: 1, name: "box", snapshots: { revision: 1, epoch: 9, list: [] } };
  const seen = { pages: 0, swept: "", removed: "" };
  const list = ({ query: { after, limit } }, done) => {
    const files = entries.filter(({ path }) => path > after).slice(0, limit);
    done(undefined, { files, nextAfter: files[limit - 1]?.path ?? "" });
    return () => undefined;
  };
  const route = snapshotRoutes({
    store: { view: { buckets: new Map([[1, bucket]]) } },
    context: { newerLayout: async () => true },
    clock: new VirtualClock(),
    lister: { list },
    ownerWalks: { announce: async ({ path }) => (seen.swept += path) },
    versions: { releasePreserved: async () => undefined, removePreserved: async ({ path }) => (seen.removed += path) },
  }).find(({ method }) => method === SnapshotServiceService.reviewPreserved);
  for (let after = ""; after !== "" || seen.pages === 0; seen.pages += 1) {
    const request = { bucket: 1, revision: 1, releases: true, after };
    ({ nextAfter: after } = await route.handle(request, { signal: new CancelSource() }));
  }
  expect(seen).toEqual({ pages: 3, swept: "acc", removed: "aaacccc" });
});
