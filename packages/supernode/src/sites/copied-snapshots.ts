/** Keeps a copy's list of snapshots like its source's. The replicator brings their files. */
import {
  checkSnapshotName,
  type CopiedSnapshots,
  expiryTimeMs,
  refused,
  type SourceSnapshot,
  type SourceSnapshots,
  snapshotBucketName,
} from "@quorumfs/core";
import type { BucketSnapshots, Snapshot } from "@quorumfs/proto";
import { snapshotIdOf, withChanged, without } from "../snapshots/snapshot-list.js";
import type { RolesOptions } from "./roles.js";

export function copiedSnapshots(
  { state, snapshots, clock }: RolesOptions,
  { bucket, turn, by }: { readonly bucket: string; readonly turn: number; readonly by: string },
): CopiedSnapshots {
  const all = () => state.requireBucket(bucket).snapshots?.list ?? [];
  // The source has no say over those that were taken here.
  const current = () => all().filter((one) => !one.own);
  const isLocked = (one: Snapshot) => one.lockedUntilMs > Math.max(0, expiryTimeMs(clock));
  const idOf = (own: Snapshot) => snapshotIdOf(own, state.clusterId);
  const isCopyOf = (own: Snapshot, { id, name }: SourceSnapshot) =>
    (own.arrivesAs ?? own.name) === name && idOf(own) === id;
  const has = (original: SourceSnapshot) => current().some((own) => !own.arrivesAs && isCopyOf(own, original));
  const edit = (change: (before: BucketSnapshots) => BucketSnapshots) => snapshots.editCopy(bucket, turn, change);
  const record = (what: "created" | "deleted", snapshot: string) => snapshots.record(what, { bucket, snapshot, by });

  function checkName(snapshot: string): string {
    checkSnapshotName({ bucket, snapshot });
    const readAs = snapshotBucketName({ bucket, snapshot });
    if (state.bucket(readAs)) throw refused(`the copy would read it as bucket ${readAs}, which exists there`);
    return snapshot;
  }

  /** Otherwise the source could put other files under a name that the operator here relies on. */
  function checkArrivingName(name: string): string {
    if (all().some((one) => one.name === name && (one.own ?? isLocked(one))))
      throw refused("the copy has taken or locked another one of this name; delete one of them");
    return checkName(name);
  }

  /** The operator may lock it while the change waits for its turn. */
  function editUnlessRelocked(seen: Snapshot, change: (before: BucketSnapshots) => BucketSnapshots): Promise<void> {
    return edit((before) => {
      if (before.list.some(({ epoch, lockedUntilMs }) => epoch === seen.epoch && lockedUntilMs > seen.lockedUntilMs))
        throw refused(`snapshot ${seen.name} has just been locked at the copy`);
      return change(before);
    });
  }

  function withNameFree(before: BucketSnapshots, name: string): BucketSnapshots {
    const owner = before.list.find((own) => own.name === name);
    if (!owner) return before;
    if (isLocked(owner)) throw refused("its copy differs, but is locked, and stays until the lock ends");
    let count = 1;
    while (before.list.some((own) => own.name === `kept${count}`)) count += 1;
    return withChanged(before, owner.epoch, { name: checkName(`kept${count}`), kept: true });
  }

  async function follow(own: Snapshot, { list, deleted }: SourceSnapshots): Promise<void> {
    const original = list.find((one) => isCopyOf(own, one));
    // A promotion should find one moment to go back to, so the last one waits for its successor.
    const isLast = current().findLast((one) => one.ready && !one.arrivesAs)?.epoch === own.epoch;
    const isNeeded = isLast && list.length > 0 && !list.some(has);
    if (!original && (own.arrivesAs || (deleted.includes(idOf(own)) && !isLocked(own) && !isNeeded))) {
      await editUnlessRelocked(own, (before) => without(before, ({ epoch }) => epoch === own.epoch));
      if (!own.arrivesAs) record("deleted", own.name);
    } else if (!own.arrivesAs) {
      const lockedUntilMs = Math.max(own.lockedUntilMs, original?.lockedUntilMs ?? 0);
      const kept = !original || undefined;
      if (lockedUntilMs !== own.lockedUntilMs || kept !== own.kept)
        await editUnlessRelocked(own, (before) => withChanged(before, own.epoch, { lockedUntilMs, kept }));
    }
  }

  return {
    has,

    async follow(theirs) {
      for (const own of current()) if (own.ready) await follow(own, theirs);
    },

    async begin(original) {
      const begun = current().find((own) => own.ready && own.arrivesAs && isCopyOf(own, original));
      const arrival = { turn, id: original.id, arrivesAs: checkArrivingName(original.name) };
      return (begun ?? (await snapshots.create({ bucket, name: original.name, lockedUntilMs: 0, arrival }, by))).name;
    },

    async finish(hidden, { name, createdAtMs, lockedUntilMs, scheduled }) {
      await edit((before) => {
        const own = before.list.find((one) => one.name === hidden);
        if (!own) throw refused("it was deleted meanwhile");
        const others = withNameFree(before, checkArrivingName(name)).list.filter((one) => one !== own);
        const place = others.findLastIndex((one) => !one.arrivesAs && one.createdAtMs <= createdAtMs) + 1;
        const whole = { ...own, name, createdAtMs, lockedUntilMs, scheduled, arrivesAs: undefined };
        return { ...before, list: others.toSpliced(place, 0, whole) };
      });
      record("created", name);
    },

    reject: (name) =>
      edit((before) =>
        withNameFree(
          without(before, (own) => own.name === name && own.arrivesAs !== undefined),
          name,
        ),
      ),
  };
}
