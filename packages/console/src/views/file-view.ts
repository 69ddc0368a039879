import type { FileInfo, VoteInfo } from "@quorumfs/client";
import type { FileView, LockView, VoteView } from "../api/index.js";

export function fileView({ path, version, size, etag, modifiedAt }: FileInfo): FileView {
  return { path, version, size, etag, modifiedAtMs: modifiedAt.getTime() };
}

export function lockView({ lock }: FileInfo): LockView {
  return {
    retention: lock?.retention ? { mode: lock.retention.mode, untilMs: lock.retention.until.getTime() } : null,
    legalHold: lock?.legalHold ?? false,
  };
}

export function voteView({ acknowledged, replicas, durability }: VoteInfo): VoteView {
  return { acknowledged, replicas, durability };
}
