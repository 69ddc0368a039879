import type { FileInfo, VoteInfo } from "@quorumfs/client";
import { withPlaintextSize } from "@quorumfs/core";
import type { FileView, LockView, VoteView } from "../api/index.js";

export function fileView(file: FileInfo): FileView {
  const { path, version, size, etag, modifiedAt } = withPlaintextSize(file);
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
