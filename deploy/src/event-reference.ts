import { type EventKind, eventKinds } from "@quorumfs/core";
import { table } from "./markdown.js";

/** What an operator should do about each kind of event. The meanings come from `eventKinds`. */
const advice: Readonly<Record<EventKind, string>> = {
  "cluster.formed": "",
  "supernode.started": "If it was unplanned, check its log.",
  "supernode.elected": "If it was unplanned, check the previous leader's log.",
  "supernode.joined": "",
  "supernode.removed": "Disable its service. Its data directory can be deleted.",
  "supernode.down": "[SuperNodeDown](ALERTS.md#quorumfssupernodedown)",
  "supernode.back": "",
  "supernode.outdated": "Run `quorumfs supernode reseed`.",
  "supernode.reseeded": "Check `quorumfs node list` and `quorumfs bucket list`.",
  "supernode.repaired":
    "Unless it follows a restore, [check the disk](../guides/RECOVERY.md#the-supernodes-store-is-damaged).",
  "node.joined": "Run `quorumfs layout apply` to give it its share, once the cluster has formed.",
  "node.suspected": "Nothing, unless it happens often; then see [NodeDown](ALERTS.md#quorumfsnodedown).",
  "node.down": "[NodeDown](ALERTS.md#quorumfsnodedown)",
  "node.back": "",
  "node.left": "Disable its service. Its data directory can be deleted.",
  "node.refused": "[A DataNode is refused](../guides/RECOVERY.md#a-datanode-is-refused)",
  "node.full": "[NodeFull](ALERTS.md#quorumfsnodefull)",
  "node.has-room": "",
  "node.disk-failed": "[A disk that died](../guides/RECOVERY.md#a-disk-or-a-machine-is-lost)",
  "node.forked": "Once the node is replaced, run `quorumfs recover conflicts`.",
  "file.conflict": "Get it with `quorumfs recover cat`, and merge it into the file.",
  "node.set-aside": "Once the new node is in sync, [empty its quarantine](../guides/RECOVERY.md#the-quarantine).",
  "node.restored": "[See what the copy lacks](../guides/RECOVERY.md#a-single-machine-was-restored).",
  "node.chunks-lost": "Check that the volume of `chunks/` is mounted.",
  "store.rebuilt": "Check the disk, and [what was lost](../guides/RECOVERY.md#a-damaged-store).",
  "records.lost": "[Follow these steps](../guides/RECOVERY.md#a-damaged-store).",
  "loss.accepted": "",
  "records.restored": "See [the spare records](../guides/RECOVERY.md#the-only-records-are-gone).",
  "quarantine.filled": "See [the quarantine](../guides/RECOVERY.md#the-quarantine).",
  "quarantine.emptied": "",
  "clock.wrong": "[ClockWrong](ALERTS.md#quorumfsclockwrong)",
  "clock.corrected": "",
  "expiry.paused": "[ExpiryPaused](ALERTS.md#quorumfsexpirypaused)",
  "expiry.resumed": "",
  "layout.started": "",
  "layout.stopped": "Run `quorumfs layout apply` to move the rest.",
  "layout.completed": "",
  "layout.obstructed": "[LayoutStuck](ALERTS.md#quorumfslayoutstuck)",
  "layout.recovered": "[Read the report](../guides/RECOVERY.md#3-read-the-report).",
  "layout.replacing": "Repair the machine if you need it.",
  "bucket.created": "",
  "bucket.deleted": "",
  "site.changed": "See `quorumfs site status`.",
  "bucket.feed-changed": "If the feed was turned off, its readers have to start over.",
  "bucket.settings-changed": "If it has become public, check that this was intended: `quorumfs bucket settings NAME`.",
  "bucket.store-changed": "`quorumfs status` shows what is left to convert.",
  "snapshot.created": "",
  "snapshot.locked": "",
  "snapshot.deleted": "",
  "snapshot.failed": "Start the DataNodes that it names, or wait until they are in sync.",
  "bucket.full": "Delete files, purge older versions, or raise the quota: `quorumfs bucket set NAME --quota SIZE`.",
  "bucket.has-room": "",
  "lifecycle.applied": "",
  "lifecycle.failed":
    "Fix the cause in the message. The next pass tries again, or run `quorumfs lifecycle run BUCKET`.",
  "bucket.audit-changed": "Check that this was intended.",
  "audit.gap-accepted": "Check that this was intended.",
  "key.created": "",
  "key.disabled": "",
  "key.enabled": "",
  "key.deleted": "",
  "key.exported": "If no backup ran at that time, revoke the keys that may `operate`, and rotate all others.",
  "key.revoked": "Once you know how it got out, run `quorumfs key rotate`.",
  "key.rotated": "Give clients the new secret before the old one expires; `quorumfs key list` shows when.",
  "key.changed": "",
  "key.certified": "",
  "session.revoked": "",
  "policy.changed": "",
  "group.changed": "",
  "node.confirmed": "",
  "token.created": "",
  "repair.started": "",
  "repair.completed": "",
  "damage.found": "[DamageFound](ALERTS.md#quorumfsdamagefound)",
  "damage.repaired": "",
  "cluster.protection-changed": "",
  "jobs.rate-changed": "",
  "kms.auto-encryption-ended": "",
  "scrub.started": "",
  "scrub.completed": "",
  "overload.refusing": "[OperationsRefused](ALERTS.md#quorumfsoperationsrefused)",
  "overload.over": "",
};

/** The events that may call for an action come first. */
export function eventsTable(): string {
  const kinds = Object.keys(eventKinds).filter((kind): kind is EventKind => Object.hasOwn(advice, kind));
  const isRoutine = (kind: EventKind) => eventKinds[kind].severity === "info" && advice[kind] === "";
  const notable = table(
    ["event", "severity", "meaning", "what to do"],
    kinds
      .filter((kind) => !isRoutine(kind))
      .map((kind) => [`\`${kind}\``, eventKinds[kind].severity, eventKinds[kind].meaning, advice[kind]]),
  );
  const routine = table(
    ["event", "meaning"],
    kinds.filter(isRoutine).map((kind) => [`\`${kind}\``, eventKinds[kind].meaning]),
  );
  return `${notable}\n\nThe others have the severity \`info\`, and need no action:\n\n${routine}`;
}
