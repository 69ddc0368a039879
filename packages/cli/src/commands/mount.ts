import { resolve } from "node:path";
import { invalidArgument, type Log, noop, parseBytes, parseSnapshotBucket } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import {
  announceReady,
  attachByParent,
  defaultStateDirectory,
  inheritedMountPoint,
  startDaemon,
} from "../adapters/mount-process.js";
import { command } from "../command.js";
import type { Context } from "../context.js";
import { parseMoment } from "../options/moment.js";
import { verboseLog } from "../output/sdk-log.js";
import { printable } from "../output/wording.js";
import { splitRemote } from "../transfer/remote-files.js";

const text = { type: "string", requiresArg: true } as const;
const flag = { type: "boolean", default: false } as const;
// A file that outgrows the scratch space is stored in steps of that size. Steps that are too small would each rewrite
// the whole file.
const scratchBytesMin = 16 * 1024 * 1024;

export const mount = command({
  names: ["mount"],
  operands: "<remote> <directory>",
  shape: "BUCKET[/PREFIX] DIR",
  completes: ["remote", "local"],
  describe: "Show a bucket as a directory that several machines can share (Linux)",
  details:
    "It runs until the directory is unmounted. Calls wait while the cluster is down; --timeout limits each attempt.",
  options: {
    daemon: { ...flag, describe: "Return once it is mounted, and log to mount.log in the state directory" },
    "read-only": { ...flag, describe: "Refuse all changes" },
    "as-of": { ...text, describe: "Show a versioned bucket, read-only, as it was at this time or this long ago (2h)" },
    "allow-other": { ...flag, describe: "Let other users in, as far as the modes of the files allow" },
    noexec: { ...flag, describe: "Refuse to run programs from the mount" },
    "local-locks": { ...flag, describe: "Let flock and fcntl lock on this machine only; otherwise they fail" },
    "state-dir": {
      ...text,
      describe: "For unsaved changes, and those that could not be stored",
      defaultDescription: "~/.local/state/quorumfs/mount",
    },
    "scratch-size": { ...text, default: "4GiB", describe: "Store open files early once their changes take this much" },
    "cache-dir": { ...text, describe: "Cache what is read of large files here; reads are never stale" },
    "cache-size": { ...text, describe: "The limit of that cache", defaultDescription: "10GiB" },
    "dry-run": { ...flag, describe: "Only check the flags" },
  },
  examples: [
    ["$0 mount files /mnt/files --daemon", "Mount in the background; umount /mnt/files ends it"],
    ["$0 mount files/reports /mnt/then --as-of 24h", "A directory as it was yesterday"],
  ],
  async run({ operands: [source = "", directory = ""], values }, context) {
    const { config, clock, terminal, stopping } = context;
    const { bucket, rest: prefix } = splitRemote(source);
    if (config.consistency === "relaxed") throw invalidArgument("a mount always reads with --consistency linearizable");
    const scratchBytesMax = parseBytes(values["scratch-size"]);
    if (scratchBytesMax < scratchBytesMin) throw invalidArgument("--scratch-size must be at least 16MiB");
    const asOfMs = values["as-of"] === undefined ? undefined : parseMoment("as-of", values["as-of"], clock);
    const cacheDirectory = values["cache-dir"] === undefined ? undefined : resolve(values["cache-dir"]);
    if (cacheDirectory === undefined && values["cache-size"] !== undefined) {
      throw invalidArgument("--cache-size needs --cache-dir");
    }
    const bytesMax = parseBytes(values["cache-size"] ?? "10GiB");
    const stateDirectory = resolve(values["state-dir"] ?? defaultStateDirectory(context.environment));
    if (values["dry-run"]) return;

    const isSnapshot = await namesSnapshot(context, bucket);
    if (isSnapshot && asOfMs !== undefined) throw invalidArgument("a snapshot shows one moment; leave out --as-of");
    const { MountPoint, startMount } = await import("@quorumfs/mount");
    const inherited = inheritedMountPoint();
    const ownDirectories = [stateDirectory, cacheDirectory ?? []].flat();
    const point = inherited ? new MountPoint(inherited) : await MountPoint.prepare(directory, ownDirectories);
    const readOnly = values["read-only"] || isSnapshot || asOfMs !== undefined;
    const attach = () => point.attach({ source, readOnly, allowOther: values["allow-other"], noExec: values.noexec });
    // The parent ends here once the daemon has mounted. The daemon runs the same command, and continues below.
    if (values.daemon && !inherited) return startDaemon({ point, attach, stateDirectory, terminal });

    const chunkCache = cacheDirectory === undefined ? undefined : { directory: cacheDirectory, bytesMax };
    // Write pinning is off, because it works badly when several mounts write the same files.
    await using cluster = await context.connect(config, { chunkCache, pinWrites: false, failFast: false });
    const log = mountLog(context);
    const activeMount = await startMount({
      cluster,
      bucket,
      prefix,
      point,
      attach: inherited ? attachByParent : attach,
      asOfMs,
      isSnapshot,
      isReadOnly: readOnly,
      stateDirectory,
      scratchBytesMax,
      localLocks: values["local-locks"],
      timeoutMs: config.timeoutMs,
      clock,
      log,
    });
    context.delayExit?.();
    log.info("mount.started", { source, directory });
    announceReady();
    const stopped = new Promise((stop) => stopping.addEventListener("abort", stop));
    if (!stopping.aborted) await Promise.race([activeMount.unmounted, stopped]);
    await activeMount.close();
    log.info("mount.ended", { directory });
  },
});

async function namesSnapshot(context: Context, bucket: string): Promise<boolean> {
  if (!parseSnapshotBucket(bucket)) return false;
  await using cluster = await context.connect(context.config);
  return cluster.buckets.known().some(({ snapshots }) => snapshots?.some(({ readAs }) => readAs === bucket));
}

/** Warnings and errors are printed even with `--quiet`, since one of them says where unsaved changes are. */
function mountLog({ terminal, config, clock }: Context): Log {
  const log = verboseLog((line) => terminal.writeError(`${isoTime(clock.wallMs())} ${printable(line)}`));
  return config.quiet ? { ...log, info: noop } : log;
}
