import type { SnapshotInfo } from "@quorumfs/client";
import { type Clock, gapError, ListingGaps } from "@quorumfs/core";
import { wallDate } from "@quorumfs/platform";
import type { SnapshotDiff, SnapshotList, SnapshotRestoreView, SnapshotSpace, SnapshotView } from "../api/index.js";
import { readFields, required } from "./fields.js";
import type { RequestContext, Routes } from "./route.js";

const diffFilesMax = 100;

export const snapshotRoutes: Routes = {
  "GET /api/snapshots": async ({ client, query, clock, signal }): Promise<SnapshotList> => {
    const bucket = query.required("bucket");
    const cluster = await client();
    const [list, status] = await Promise.all([cluster.snapshots.list(bucket, { signal }), cluster.status({ signal })]);
    return {
      snapshots: list.map((one) => snapshotView(one, clock)).toReversed(),
      scheduleProblem: status.failingSchedules?.find((one) => one.bucket === bucket)?.problem ?? null,
    };
  },
  // Apart from the list, because it can take long and needs the DataNodes.
  "GET /api/snapshots/space": async ({ client, query, signal }): Promise<readonly SnapshotSpace[]> => {
    const list = await (await client()).snapshots.list(query.required("bucket"), { withSpace: true, signal });
    return list.map(({ name, heldBytes = 0, exclusiveBytes = 0 }) => ({ name, heldBytes, exclusiveBytes }));
  },
  "GET /api/snapshots/diff": diff,
  "POST /api/snapshots": async (context): Promise<SnapshotView> => {
    const { client, query, clock, signal } = context;
    const name = (await readFields(context, ["name"])).text("name");
    return snapshotView(await (await client()).snapshots.create(query.required("bucket"), { name, signal }), clock);
  },
  "POST /api/snapshots/lock": async (context): Promise<SnapshotView> => {
    const { client, query, clock, signal } = context;
    const until = wallDate(required((await readFields(context, ["untilMs"])).number("untilMs"), "untilMs"));
    const { snapshots } = await client();
    return snapshotView(
      await snapshots.lock(query.required("bucket"), query.required("name"), until, { signal }),
      clock,
    );
  },
  "POST /api/snapshots/restore": async (context): Promise<SnapshotRestoreView> => {
    const { client, query, signal } = context;
    const fields = await readFields(context, ["prefix", "onlyDeleted"]);
    const [prefix, onlyDeleted] = [required(fields.text("prefix"), "prefix"), fields.flag("onlyDeleted")];
    const where = `${query.required("bucket")}/${prefix}`;
    const { snapshots } = await client();
    const gaps = new ListingGaps();
    const { undo, restored, deleted, skipped } = await snapshots.restore(where, query.required("name"), {
      onlyDeleted,
      onGap: gaps.add,
      signal,
    });
    return { undo: undo?.name ?? null, restored, deleted, skipped, ...lossOf(query.required("bucket"), gaps) };
  },
  "DELETE /api/snapshots": async ({ client, query, response, signal }) => {
    await (await client()).snapshots.delete(query.required("bucket"), query.required("name"), { signal });
    response.statusCode = 204;
  },
};

async function diff({ client, query, signal }: RequestContext): Promise<SnapshotDiff> {
  const where = `${query.required("bucket")}/${query.text("prefix") ?? ""}`;
  const { snapshots } = await client();
  const counts = { added: 0, changed: 0, deleted: 0 };
  const files = [];
  const gaps = new ListingGaps();
  const options = { to: query.text("to"), onGap: gaps.add, signal };
  for await (const { kind, path } of snapshots.diff(where, query.required("name"), options)) {
    counts[kind] += 1;
    if (files.length < diffFilesMax) files.push({ kind, path });
  }
  return { ...counts, files, ...lossOf(query.required("bucket"), gaps) };
}

function lossOf(bucket: string, { all }: ListingGaps): { readonly loss?: string } {
  return all.length > 0 ? { loss: gapError(bucket, all).message } : {};
}

function snapshotView({ name, readAs, createdAt, lockedUntil, scheduled }: SnapshotInfo, clock: Clock): SnapshotView {
  const lockedUntilMs = lockedUntil && lockedUntil.getTime() > clock.wallMs() ? lockedUntil.getTime() : null;
  return { name, readAs, createdAtMs: createdAt.getTime(), lockedUntilMs, scheduled };
}
