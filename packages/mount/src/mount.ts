/** The composition root of a mount: connects the mount point, the FUSE device and the session. */
import { checkPrefix, invalidArgument, QuorumError } from "@quorumfs/core";
import { systemRandom, wallDate } from "@quorumfs/platform";
import { Device } from "./adapters/device.js";
import type { MountPoint } from "./adapters/mount-point.js";
import { processesOf } from "./adapters/proc.js";
import { scratchDirectory } from "./adapters/scratch-directory.js";
import { FuseSession, type FuseSessionOptions } from "./fuse/session.js";

export interface MountOptions extends Pick<
  FuseSessionOptions,
  "cluster" | "bucket" | "isSnapshot" | "isReadOnly" | "timeoutMs" | "scratchBytesMax" | "localLocks" | "clock" | "log"
> {
  /** The directory of the bucket to show, with or without a slash at its end; empty for all of it. */
  readonly prefix: string;
  readonly point: MountPoint;
  /** Has this process or another one attach the mount point; read-only if there is `asOfMs`. */
  readonly attach: () => Promise<void>;
  /** Shows the versions that were current at this time, in ms since 1970. */
  readonly asOfMs?: number | undefined;
  /** Holds unsaved changes, and changes that could not be stored. */
  readonly stateDirectory: string;
}

export interface Mount {
  /** Resolves when the directory has been unmounted, by anyone. */
  readonly unmounted: Promise<void>;
  /** Unmounts if necessary, and saves the files that are still open. Idempotent. */
  close(): Promise<void>;
}

/**
 * Mounts a bucket and serves it from this process, which must not use the mount in synchronous calls.
 *
 * @throws QuorumError `not_found`, `invalid_argument`, `permission_denied`, or why the bucket cannot be listed
 */
export async function startMount(options: MountOptions): Promise<Mount> {
  const { log, stateDirectory, point } = options;
  const prefix = checkPrefix(options.prefix.replace(/[^/]$/, "$&/"));
  const asOf = options.asOfMs === undefined ? undefined : wallDate(options.asOfMs);
  await checkBucket({ ...options, prefix });
  const encryption = options.cluster.buckets.encryptionOf(options.bucket);
  if (encryption?.obstacle) {
    const effect = "encrypted files cannot be read, and new ones are refused";
    log.warn("mount.no-keys", { reason: encryption.obstacle, effect });
  }
  const scratch = scratchDirectory(stateDirectory);
  await options.attach();
  const device = new Device(point.fd, log);
  const session = new FuseSession({
    ...options,
    prefix,
    asOf,
    scratch,
    channel: device,
    owner: point.user,
    random: systemRandom(),
    processes: processesOf(point.path),
    onInitialized: () => void point.widenReadAhead(),
  });
  let isMounted = true;
  const unmounted = device.serve((request) => session.receive(request)).then(() => void (isMounted = false));
  const close = async (): Promise<void> => {
    if (isMounted) {
      await point
        .detach()
        .catch((error: unknown) => log.warn("mount.not-unmounted", { error: QuorumError.from(error).message }));
    }
    await session.close();
    await device.close();
  };
  let closing: Promise<void> | undefined;
  return { unmounted, close: () => (closing ??= close()) };
}

/** Checks the bucket before mounting, while a failure can still be reported with a message instead of an errno. */
async function checkBucket({ cluster, bucket, prefix, asOfMs, timeoutMs, clock }: MountOptions): Promise<void> {
  for await (const _ of cluster.list(bucket, { prefix, pageSize: 1, timeoutMs })) break;
  if (asOfMs === undefined) return;
  if (asOfMs > clock.wallMs()) throw invalidArgument(`${wallDate(asOfMs).toISOString()} is in the future`);
  if (cluster.buckets.known().find(({ name }) => name === bucket)?.versioning === undefined) {
    throw invalidArgument(`bucket ${bucket} has no earlier versions, because it has never been versioned`);
  }
}
