/** The kinds of cluster events, each with its severity and meaning. */

export type EventSeverity = "info" | "warning" | "error";

interface EventMeaning {
  readonly severity: EventSeverity;
  /** A sentence for docs and help. */
  readonly meaning: string;
}

export const eventKinds = {
  "cluster.formed": { severity: "info", meaning: "Enough DataNodes have joined for the cluster to store files." },
  "supernode.started": {
    severity: "info",
    meaning: "The SuperNode has started; the message says how long it was down.",
  },
  "supernode.elected": { severity: "info", meaning: "A SuperNode has become the leader." },
  "supernode.joined": { severity: "info", meaning: "A SuperNode has joined the cluster." },
  "supernode.removed": { severity: "info", meaning: "A SuperNode was removed or replaced." },
  "supernode.down": { severity: "warning", meaning: "A SuperNode does not answer the leader." },
  "supernode.back": { severity: "info", meaning: "A SuperNode that was down answers again." },
  "supernode.outdated": {
    severity: "error",
    meaning: "A DataNode has shown that the SuperNode's store is an old copy.",
  },
  "supernode.reseeded": {
    severity: "warning",
    meaning: "The SuperNode's store was rebuilt from what the DataNodes know.",
  },
  "supernode.repaired": {
    severity: "warning",
    meaning: "The SuperNode's store was damaged, and was rebuilt from its copy.",
  },
  "node.joined": { severity: "info", meaning: "A new DataNode has joined the cluster." },
  "node.suspected": { severity: "warning", meaning: "A DataNode is missing heartbeats." },
  "node.down": { severity: "error", meaning: "A DataNode is down." },
  "node.back": {
    severity: "info",
    meaning: "A DataNode that was suspect or down is back, or has restarted.",
  },
  "node.left": { severity: "info", meaning: "A DataNode has handed over its files and left the cluster." },
  "node.refused": {
    severity: "error",
    meaning: "A DataNode could not join because its store does not fit this cluster.",
  },
  "node.full": { severity: "warning", meaning: "A DataNode has too little free space to accept new content." },
  "node.has-room": { severity: "info", meaning: "A DataNode that was full accepts new content again." },
  "node.disk-failed": { severity: "error", meaning: "A DataNode could not write to its disk and has stopped." },
  "node.forked": { severity: "error", meaning: "A DataNode has voted with an old copy of its store." },
  "file.conflict": { severity: "error", meaning: "After `node.forked`, a version has lost to another, and is kept." },
  "node.set-aside": {
    severity: "warning",
    meaning: "A DataNode has set its old records aside and joins as a new one.",
  },
  "node.restored": {
    severity: "warning",
    meaning: "A DataNode goes on with an old copy of its store, because the cluster has no better one.",
  },
  "node.chunks-lost": {
    severity: "error",
    meaning: "A DataNode has started without some of its chunk files, and fetches them again.",
  },
  "store.rebuilt": { severity: "warning", meaning: "A DataNode has rebuilt its damaged store from what was intact." },
  "records.lost": { severity: "error", meaning: "Damage has destroyed the only records of some files." },
  "loss.accepted": { severity: "info", meaning: "An operator has given up the files whose records were lost." },
  "records.restored": {
    severity: "warning",
    meaning: "A DataNode has restored large files from its spare records; the message says which may be old.",
  },
  "quarantine.filled": {
    severity: "warning",
    meaning: "A DataNode keeps chunk files that its records do not account for.",
  },
  "quarantine.emptied": { severity: "info", meaning: "An operator has emptied a DataNode's quarantine." },
  "clock.wrong": { severity: "warning", meaning: "A machine's clock is more than a minute off the cluster's time." },
  "clock.corrected": { severity: "info", meaning: "A clock that was wrong is right again." },
  "expiry.paused": { severity: "warning", meaning: "A DataNode is not sure of the time, so it lets nothing expire." },
  "expiry.resumed": { severity: "info", meaning: "A DataNode is sure of the time again." },
  "layout.started": { severity: "info", meaning: "A layout change has started to move partitions." },
  "layout.stopped": { severity: "info", meaning: "A layout change was stopped before it was done." },
  "layout.completed": { severity: "info", meaning: "A layout change is done: all partitions are in place." },
  "layout.obstructed": {
    severity: "warning",
    meaning: "A layout change is blocked; the message says why.",
  },
  "layout.recovered": {
    severity: "warning",
    meaning: "An operator has given up more DataNodes than the quorums allow. Files may be old or missing.",
  },
  "layout.replacing": {
    severity: "warning",
    meaning: "A DataNode has been down for so long that others are taking over its files.",
  },
  "bucket.created": { severity: "info", meaning: "A bucket was created." },
  "bucket.deleted": { severity: "info", meaning: "A bucket was deleted." },
  "bucket.feed-changed": {
    severity: "info",
    meaning: "The change feed of a bucket was turned on or off, or got another retention.",
  },
  "site.changed": { severity: "info", meaning: "Another site was added or removed, or a bucket's role changed." },
  "bucket.settings-changed": {
    severity: "info",
    meaning: "Settings of a bucket, such as its policy, versioning or quota, were changed.",
  },
  "bucket.store-changed": {
    severity: "info",
    meaning: "A bucket got another scheme for its large files, such as 4+2; the DataNodes convert them.",
  },
  "snapshot.created": { severity: "info", meaning: "A snapshot of a bucket was taken." },
  "snapshot.failed": { severity: "warning", meaning: "A snapshot could not be taken." },
  "snapshot.locked": { severity: "info", meaning: "A snapshot was locked, or its lock was extended." },
  "snapshot.deleted": { severity: "info", meaning: "A snapshot was deleted." },
  "bucket.full": { severity: "warning", meaning: "A bucket has reached its quota, and accepts no new content." },
  "bucket.has-room": { severity: "info", meaning: "A bucket is below its quota again." },
  "lifecycle.applied": { severity: "info", meaning: "The lifecycle rules of a bucket have removed something." },
  "lifecycle.failed": {
    severity: "warning",
    meaning: "A lifecycle pass ended early, or could not remove all that was due.",
  },
  "bucket.audit-changed": {
    severity: "warning",
    meaning: "What the audit log records of a bucket was changed; the message says by whom.",
  },
  "audit.gap-accepted": {
    severity: "warning",
    meaning: "An operator has accepted that a part of an audit log is missing or was changed.",
  },
  "key.created": { severity: "info", meaning: "An access key was created." },
  "key.changed": { severity: "info", meaning: "The rights, the expiry or the secret of an access key were changed." },
  "key.disabled": {
    severity: "info",
    meaning: "An access key was disabled: requests that are signed with it are refused.",
  },
  "key.enabled": { severity: "info", meaning: "An access key that was disabled works again." },
  "key.deleted": { severity: "info", meaning: "An access key was deleted." },
  "key.exported": { severity: "info", meaning: "The secrets of all access keys were read, as a backup does." },
  "key.revoked": {
    severity: "warning",
    meaning: "The secrets and certificates of an access key were revoked; it works again once it gets a new secret.",
  },
  "key.rotated": {
    severity: "info",
    meaning: "An access key got a new secret; the old one may keep working for a while.",
  },
  "session.revoked": { severity: "info", meaning: "A session, or all sessions of a person, were revoked." },
  "policy.changed": { severity: "info", meaning: "A named policy was created, replaced or deleted." },
  "group.changed": { severity: "info", meaning: "A group was created, changed or deleted." },
  "key.certified": { severity: "info", meaning: "A client certificate was issued for an access key." },
  "node.confirmed": {
    severity: "info",
    meaning: "An operator has accepted a DataNode that had joined through a revoked key.",
  },
  "token.created": { severity: "info", meaning: "A join token was created." },
  "repair.started": { severity: "info", meaning: "A DataNode is behind the others and is catching up." },
  "repair.completed": { severity: "info", meaning: "A DataNode is back in sync." },
  "damage.found": { severity: "error", meaning: "A record or a chunk on a DataNode does not match its checksum." },
  "damage.repaired": { severity: "info", meaning: "Damaged records or chunks were replaced from other replicas." },
  "cluster.protection-changed": {
    severity: "info",
    meaning: "`quorumfs protect` has set N and the default scheme; the message says by whom.",
  },
  "jobs.rate-changed": {
    severity: "info",
    meaning: "The rate of the DataNodes' background jobs was changed; the message says by whom.",
  },
  "kms.auto-encryption-ended": {
    severity: "warning",
    meaning: "Auto-encryption was turned off; the message says by whom.",
  },
  "scrub.started": { severity: "info", meaning: "A DataNode has started checking everything that it stores." },
  "scrub.completed": { severity: "info", meaning: "A DataNode has checked everything that it stores." },
  "overload.refusing": { severity: "warning", meaning: "A DataNode is overloaded and refuses requests." },
  "overload.over": { severity: "info", meaning: "A DataNode is no longer overloaded." },
} as const satisfies Readonly<Record<string, EventMeaning>>;

export type EventKind = keyof typeof eventKinds;
