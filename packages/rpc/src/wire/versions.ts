/** Converts the settings and locks of versioned buckets between core and the wire. */
import {
  type BucketVersioning,
  invalidArgument,
  type ObjectLockSettings,
  type Retention,
  type VersionLock,
} from "@quorumfs/core";
import {
  type Bucket,
  type Retention as RetentionMessage,
  RetentionMode,
  Versioning,
  type VersionLock as LockMessage,
} from "@quorumfs/proto";

// The last moment that a Date can hold.
const timeMsMax = 8.64e15;

export function versioningFromWire({ versioning, objectLock }: Bucket): {
  readonly versioning?: BucketVersioning;
  readonly objectLock?: ObjectLockSettings;
} {
  if (!versioning) return {};
  const state = versioning === Versioning.VERSIONING_ENABLED ? "enabled" : "suspended";
  if (!objectLock) return { versioning: state };
  if (!objectLock.defaultRetention) return { versioning: state, objectLock: {} };
  const { mode, days, years = 0 } = objectLock.defaultRetention;
  const period = days === undefined ? { years } : { days };
  return { versioning: state, objectLock: { defaultRetention: { mode: modeFromWire(mode), ...period } } };
}

export function lockToWire({ retention, legalHold }: VersionLock): LockMessage {
  return { retention: retention && retentionToWire(retention), legalHold: legalHold ?? false };
}

/** @throws QuorumError `invalid_argument` */
export function lockFromWire({ retention, legalHold }: LockMessage): VersionLock {
  return { retention: retention && retentionFromWire(retention), legalHold: legalHold || undefined };
}

export function retentionToWire({ mode, untilMs }: Retention): RetentionMessage {
  const isGovernance = mode === "governance";
  return {
    mode: isGovernance ? RetentionMode.RETENTION_MODE_GOVERNANCE : RetentionMode.RETENTION_MODE_COMPLIANCE,
    untilMs,
  };
}

/** @throws QuorumError `invalid_argument` */
export function retentionFromWire({ mode, untilMs }: RetentionMessage): Retention {
  if (untilMs > timeMsMax) throw invalidArgument("the end of the retention is not a valid time");
  return { mode: modeFromWire(mode), untilMs };
}

function modeFromWire(mode: RetentionMode): Retention["mode"] {
  if (mode === RetentionMode.RETENTION_MODE_GOVERNANCE) return "governance";
  if (mode === RetentionMode.RETENTION_MODE_COMPLIANCE) return "compliance";
  throw invalidArgument("the mode of a retention must be governance or compliance");
}
