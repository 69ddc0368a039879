/** Turns the flags of `quorumfs backup` into calls of the connector, and its results into output and exit codes. */
import { join, posix } from "node:path";
import {
  type BackupRun,
  createSnapshot,
  type Damage,
  directoryBackend,
  extractFile,
  inKnownBackend,
  listSnapshots,
  pruneSnapshots,
  restoreSnapshot,
  verifySnapshots,
} from "@quorumfs/connectors/backup";
import {
  type ByteSource,
  checkBucketName,
  countText,
  formatBytes,
  invalidArgument,
  parseKeepDuration,
  QuorumError,
} from "@quorumfs/core";
import { readKey, systemRandom } from "@quorumfs/platform";
import { isDirectory, statOf } from "../adapters/find-local.js";
import { writeLocal } from "../adapters/write-local.js";
import type { Context } from "../context.js";
import { progressLine } from "../output/progress-line.js";
import { reporterOf } from "../output/reporter.js";
import { tableText } from "../output/table.js";
import { printable } from "../output/wording.js";
import { Reported } from "../transfer/for-each-file.js";
import { judgementOf, requireWhole } from "../transfer/judgement.js";
import { splitRemote } from "../transfer/remote-files.js";
import { TransferMeter } from "../transfer/transfer-meter.js";

/** Operands and flags. `Text` names the optional string flags, `Toggle` the boolean ones. */
type Arguments<Text extends string = never, Toggle extends string = never> = Readonly<
  { place: string } & Record<Text | "s3-endpoint" | "s3-region", string | undefined> & Record<Toggle, boolean>
>;

type LossFlags = Parameters<typeof judgementOf>[1];
type KeysFlag = { readonly keys: boolean | undefined };

export async function create(
  context: Context,
  values: Arguments<"secrets-key", "plain-secrets" | "allow-unmounted" | "new-place" | "full"> &
    LossFlags &
    KeysFlag & { readonly buckets: readonly string[]; readonly live: boolean | undefined },
): Promise<void> {
  const { "secrets-key": keySource, "plain-secrets": isPlain, full } = values;
  if (isPlain && (keySource !== undefined || values.keys === false)) {
    throw invalidArgument("--plain-secrets contradicts --secrets-key and --no-keys");
  }
  const buckets = values.buckets.map((name) => checkBucketName(name.replace(/\/$/, "")));
  const hasKeys = values.keys ?? buckets.length === 0;
  const secretsKey = await secretsKeyOf(values);
  // `"omitted"` saves the access keys without their secrets; undefined saves no keys at all.
  const keptSecrets = isPlain ? "plain" : (secretsKey ?? (hasKeys ? "omitted" : undefined));
  const secrets = values.keys === false ? undefined : keptSecrets;
  const judgement = judgementOf(context, values);
  const options = { buckets, secrets, secretsKey, full, live: values.live, judgement } as const;
  const { "allow-unmounted": allowsUnmounted, "new-place": isNew } = values;
  const result = await withRun(context, values, (run) => {
    const save = async () => createSnapshot(run, await context.cluster({ failFast: false }), options);
    if (run.backend.s3Prefix !== undefined) return save();
    return inKnownBackend(run, { environment: context.environment, allowsUnmounted, isNew }, save);
  });
  const { id, files, bytes, copied, addedBytes, unreadable } = result;
  await context.printer.one(
    result,
    `snapshot ${id}: ${countText(files, "file")} (${formatBytes(bytes)}) in ${countText(result.buckets.length, "bucket")}; ` +
      `${copied} copied, ${formatBytes(addedBytes)} added${unreadable > 0 ? `; ${unreadable} ${unreadable === 1 ? "file or range" : "files or ranges"} could not be read` : ""}`,
  );
  requireWhole(judgement);
}

export async function list(context: Context, values: Arguments): Promise<void> {
  const { printer } = context;
  const errors: QuorumError[] = [];
  const snapshots = await withRun(context, values, ({ backend }) =>
    listSnapshots(backend, (error) => errors.push(error)),
  );
  // The table is laid out as a whole, so that its columns align. Each row that is printed then takes its next line.
  const [header = "", ...lines] = tableText(
    ["ID", "STARTED", "CLUSTER", "BUCKETS", "FILES", "SIZE", "SECRETS"],
    snapshots.map(({ id, startedAt, clusterId, selection, buckets, files, unreadable, bytes, secrets, live }) => [
      id,
      `${startedAt.slice(0, 19).replace("T", " ")}Z`,
      clusterId.slice(0, 8),
      (selection.join(",") || `all ${buckets.length}`) + (live.length > 0 ? ` (${live.length} read live)` : ""),
      unreadable > 0 ? `${files} (${unreadable} unreadable)` : files,
      formatBytes(bytes),
      secrets,
    ]),
  ).split("\n");
  const rows = printer.rows({ header, line: () => lines.shift() ?? "" });
  for (const snapshot of snapshots) await rows.add(snapshot);
  await rows.end();
  for (const error of errors) printer.problem(error);
  if (errors.length > 0) throw reportedDamage();
}

export async function verify(context: Context, values: Arguments<"snapshot" | "secrets-key">): Promise<void> {
  const rows = context.printer.rows<Damage>({
    under: "damage",
    line({ snapshot, name, lastName, message }) {
      const files = lastName === undefined ? name : `${name} to ${lastName}`;
      return printable(`snapshot ${snapshot}: ${files === undefined ? "" : `${files}: `}${message}`);
    },
  });
  let isIntact = true;
  const onDamage = (damage: Damage): Promise<void> => {
    isIntact = false;
    return rows.add(damage);
  };
  const options = { snapshot: values.snapshot, secretsKey: await secretsKeyOf(values), onDamage };
  const result = await withRun(context, values, (run) => verifySnapshots(run, options));
  const { snapshots, files, damagedFiles, readBytes } = result;
  const checkedText = `${countText(files, "file")} in ${countText(snapshots, "snapshot")}`;
  await rows.end({
    value: { summary: { intact: isIntact, ...result } },
    text: isIntact
      ? `intact: ${checkedText}; ${formatBytes(readBytes)} read`
      : `damaged: ${damagedFiles} of ${checkedText}; \`quorumfs backup create --full\` makes an intact snapshot`,
  });
  if (!isIntact) throw reportedDamage();
}

export async function restore(
  context: Context,
  values: Arguments<"part" | "snapshot" | "to" | "secrets-key", "overwrite" | "dry-run" | "files"> &
    LossFlags &
    KeysFlag,
): Promise<void> {
  const { snapshot, to, overwrite, keys, files, "dry-run": dryRun } = values;
  // `part` is the optional BUCKET[/PATH] operand, which limits the restore to that part of the snapshot.
  const remote = values.part === undefined ? undefined : splitRemote(values.part);
  if (to !== undefined && !remote) throw invalidArgument("--to needs the bucket to restore: PLACE BUCKET --to NAME");
  if (to?.includes("/")) throw invalidArgument("--to names a bucket; `quorumfs backup get` writes a local file");
  const part = remote && { bucket: remote.bucket, path: remote.rest, to: checkBucketName(to ?? remote.bucket) };
  const judgement = judgementOf(context, values);
  const options = { snapshot, part, files, keys, overwrite, dryRun, judgement, secretsKey: await secretsKeyOf(values) };
  const result = await withRun(context, values, async (run) =>
    restoreSnapshot(run, await context.cluster({ failFast: false }), options),
  );
  const { restored, bytes, unchanged, conflicts, damaged, refused } = result;
  const verb = dryRun ? "would restore" : "restored";
  const lines = [
    ...result.buckets.map((name) => `${verb} bucket ${name}`),
    ...result.policies.map((name) => `${verb} policy ${name}`),
    ...result.groups.map((name) => `${verb} group ${name}`),
    ...result.keys.map((name) => `${verb} access key ${name}`),
    `${verb} ${countText(restored, "file")} (${formatBytes(bytes)}); ${unchanged} unchanged` +
      `${conflicts > 0 ? `, ${conflicts} different and left alone` : ""}${damaged > 0 ? `, ${damaged} damaged` : ""}` +
      (refused > 0 ? `, ${refused} refused and left out` : ""),
  ];
  await context.printer.one({ ...result, dryRun }, lines.join("\n"));
  requireWhole(judgement);
}

export async function get(
  context: Context,
  values: Arguments<"snapshot" | "secrets-key", "overwrite"> & { readonly remote: string; readonly local: string },
): Promise<void> {
  const { bucket, rest: path } = splitRemote(values.remote);
  if (path === "" || path.endsWith("/")) {
    throw invalidArgument("name one file as BUCKET/PATH; `quorumfs backup restore` brings back directories");
  }
  const options = { snapshot: values.snapshot, bucket, path, secretsKey: await secretsKeyOf(values) };
  const extract = (write: (content: ByteSource) => Promise<void>) =>
    withRun(context, values, (run) => extractFile(run, { ...options, write }));
  if (values.local === "-") {
    await extract((content) => content.writeTo((bytes) => context.terminal.write(bytes)));
    return;
  }
  const isInDirectory = values.local.endsWith("/") || (await isDirectory(values.local));
  const local = isInDirectory ? join(values.local, posix.basename(path)) : values.local;
  if (!values.overwrite && (await statOf(local))?.isFile()) {
    const message = `${local} exists; give another name, or add --overwrite`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  const result = await extract((content) =>
    writeLocal(local, content, values.overwrite ? {} : { replacing: "nothing" }),
  );
  const line = `${result.name} -> ${local}  snapshot ${result.snapshot}  ${formatBytes(result.size)}`;
  await context.printer.one({ ...result, local }, printable(line));
}

export async function prune(
  context: Context,
  values: Arguments<"keep-within", "dry-run"> & {
    readonly "keep-last": number | undefined;
    readonly snapshots: readonly string[];
  },
): Promise<void> {
  const { snapshots, "keep-last": last, "keep-within": within, "dry-run": dryRun } = values;
  if (last !== undefined && !(Number.isInteger(last) && last >= 1)) {
    throw invalidArgument("--keep-last must be a whole number from 1");
  }
  const withinMs = within === undefined ? 0 : parseKeepDuration(within);
  const keep = (last ?? within) === undefined ? undefined : { last: last ?? 1, withinMs };
  const result = await withRun(context, values, (run) => pruneSnapshots(run, { snapshots, keep, dryRun }));
  const lines = [
    ...result.removed.map((id) => `${dryRun ? "would remove" : "removed"} snapshot ${id}`),
    `${dryRun ? "would free" : "freed"} ${formatBytes(result.freedBytes)}; ${countText(result.kept, "snapshot")} kept`,
  ];
  await context.printer.one({ ...result, dryRun }, lines.join("\n"));
}

/** Opens the backup's destination, and runs `act` with a progress display. */
async function withRun<Result>(
  { clock, config, environment, printer, signal }: Context,
  { place: url, "s3-endpoint": endpoint, "s3-region": region }: Arguments,
  act: (run: BackupRun) => Promise<Result>,
): Promise<Result> {
  const { parallel, smallFilesAsOne, timeoutMs } = config;
  const [random, call] = [systemRandom(), { timeoutMs, signal }];
  const isS3 = url.startsWith("s3://");
  if (!isS3 && (url === "" || /^[^/]*:\//.test(url) || (endpoint ?? region) !== undefined)) {
    throw invalidArgument(
      "PLACE must be a directory, or s3://BUCKET[/PREFIX]; --s3-endpoint and --s3-region need the latter",
    );
  }
  const backend = isS3
    ? (await import("./s3-backend.js")).s3BackendAt(url, { environment, endpoint, region, ...call, clock, random })
    : directoryBackend(url);
  const progress: BackupRun["progress"] = { files: 0, bytes: 0, skippedBytes: 0 };
  const meter = new TransferMeter(clock);
  // The connector reports only running totals, so the whole run is metered as one file of unknown size.
  meter.expect(undefined);
  meter.closeTotal();
  const fileMeter = meter.begin(undefined);
  const endDisplay = printer.progress((columns) => {
    fileMeter.progress({ ...progress, resumedBytes: progress.skippedBytes });
    const files = `  ${countText(progress.files, "file")}`;
    return progressLine(meter.read(), columns - files.length) + files;
  });
  try {
    return await act({
      backend,
      clock,
      random,
      reporter: reporterOf(printer),
      parallel,
      smallFilesAsOne,
      call,
      progress,
    });
  } finally {
    endDisplay();
    backend.close?.();
  }
}

async function secretsKeyOf({ "secrets-key": source }: Arguments<"secrets-key">): Promise<Uint8Array | undefined> {
  return source === undefined ? undefined : readKey(source);
}

function reportedDamage(): Reported {
  return new Reported(new QuorumError({ code: "corrupt", message: "the backup is damaged" }));
}
