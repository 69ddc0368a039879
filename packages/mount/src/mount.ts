/** The composition root of a mount: connects the mount point, the FUSE device and the session. */
import { checkPrefix, invalidArgument, QuorumError } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { Device } from "./adapters/device.js";
import { type AttachOptions, MountPoint } from "./adapters/mount-point.js";
import { scratchDirectory } from "./adapters/scratch-directory.js";
import { wallDate } from "./adapters/wall-date.js";
import { Session, type SessionOptions } from "./fuse/session.js";

export interface MountOptions
  extends
    AttachOptions,
    Pick<SessionOptions, "cluster" | "bucket" | "timeoutMs" | "scratchBytesMax" | "localLocks" | "clock" | "log"> {
  /** The directory of the bucket to show, with or without a slash at its end; empty for all of it. */
  readonly prefix: string;
  readonly directory: string;
  /** Shows the versions that were current at this time, in ms since 1970, and refuses changes. */
  readonly asOfMs?: number | undefined;
  /** Holds unsaved changes, and changes that could not be stored. */
  readonly stateDirectory: string;
  /** Where the client caches chunks, if it does. */
  readonly cacheDirectory?: string | undefined;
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
  const { log, stateDirectory, cacheDirectory } = options;
  const prefix = checkPrefix(options.prefix.replace(/[^/]$/, "$&/"));
  const point = await MountPoint.prepare(options.directory);
  for (const directory of [stateDirectory, cacheDirectory]) {
    if (directory !== undefined && point.contains(directory))
      throw invalidArgument(`${directory} must not be inside the mount`);
  }
  const asOf = options.asOfMs === undefined ? undefined : wallDate(options.asOfMs);
  await checkBucket({ ...options, prefix });
  const scratch = scratchDirectory(stateDirectory);
  const readOnly = options.readOnly || asOf !== undefined;
  const device = new Device(await point.attach({ ...options, readOnly }), log);
  const session = new Session({
    ...options,
    prefix,
    asOf,
    scratch,
    channel: device,
    owner: point.user,
    random: systemRandom(),
    isOpenIn: (pid, path) => point.isOpenIn(pid, path),
  });
  let isMounted = true;
  const unmounted = device.serve((request) => session.receive(request)).then(() => void (isMounted = false));
  await point.widenReadAhead();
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
