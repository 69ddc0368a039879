import { checkBucketName, checkSnapshotName, invalidArgument } from "@quorumfs/core";
import { type CreateSnapshotRequest, SnapshotServiceService } from "@quorumfs/proto";
import { isWallDate } from "../adapters/wall-date.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { required } from "../model/required.js";
import { type Snapshots, toSnapshotInfo } from "../model/snapshot.js";
import { toCallOptions } from "../operation/call-options.js";
import { diffSnapshot } from "./diff.js";
import { type RestoreDeps, restoreSnapshot } from "./restore.js";

// The SuperNode tries to take a snapshot for up to a minute.
const slowCallMs = 90_000;

export function snapshotsOf(deps: RestoreDeps & { readonly control: ControlPlane }): Snapshots {
  const { control, fs } = deps;
  return {
    async create(bucket, { name, lockedUntil, temporary, ...options } = {}) {
      const request: CreateSnapshotRequest = {
        bucket,
        name: name ?? "",
        lockedUntilMs: lockedUntil === undefined ? 0 : endOf(lockedUntil),
        temporary,
      };
      checkNames(bucket, name);
      const call = { title: `snapshot create ${bucket}`, ...toCallOptions({ timeoutMs: slowCallMs, ...options }) };
      const { snapshot } = await control.commandWithId(SnapshotServiceService.createSnapshot, request, call);
      return toSnapshotInfo(bucket, required(snapshot, "snapshot"));
    },
    async list(bucket, { withSpace = false, ...options } = {}) {
      // Without snapshots, the caller needs no right to see their space.
      if (!(await fs.buckets.info(bucket, options)).snapshots) return [];
      const call = toCallOptions({ timeoutMs: slowCallMs, ...options });
      const ask = (spaceAfter: string) =>
        control.ask(SnapshotServiceService.listSnapshots, { bucket, withSpace, spaceAfter }, call);
      let part = await ask("");
      let { snapshots } = part;
      const { space } = part;
      while (part.spaceNextAfter) {
        part = await ask(part.spaceNextAfter);
        // One that has been deleted meanwhile would have only a part of its space.
        const epochs = new Set(part.snapshots.map(({ epoch }) => epoch));
        snapshots = snapshots.filter(({ epoch }) => epochs.has(epoch));
        for (const [name, sum] of space) {
          sum.heldBytes += part.space.get(name)?.heldBytes ?? 0;
          sum.exclusiveBytes += part.space.get(name)?.exclusiveBytes ?? 0;
        }
      }
      return snapshots.map((snapshot) => ({
        ...toSnapshotInfo(bucket, snapshot),
        ...(withSpace && (space.get(snapshot.name) ?? { heldBytes: 0, exclusiveBytes: 0 })),
      }));
    },
    async lock(bucket, name, until, options = {}) {
      const request = { bucket, name, lockedUntilMs: endOf(until) };
      checkNames(bucket, name);
      // Idempotent, so it is safe to retry.
      const { snapshot } = await control.ask(SnapshotServiceService.lockSnapshot, request, options);
      return toSnapshotInfo(bucket, required(snapshot, "snapshot"));
    },
    async delete(bucket, name, options = {}) {
      checkNames(bucket, name);
      const call = { ...options, title: `snapshot delete ${bucket} ${name}` };
      await control.commandWithId(SnapshotServiceService.deleteSnapshot, { bucket, name }, call);
    },
    diff: (where, name, options = {}) => diffSnapshot(deps, { where, name }, options),
    restore: (where, name, options = {}) => restoreSnapshot(deps, { where, name }, options),
  };
}

function endOf(until: unknown): number {
  if (isWallDate(until) && until.getTime() > 0) return until.getTime();
  throw invalidArgument("the end of a snapshot's lock must be a Date in the future");
}

function checkNames(bucket: string, snapshot: string | undefined): void {
  checkBucketName(bucket);
  if (snapshot !== undefined) checkSnapshotName({ bucket, snapshot });
}
