import type { SnapshotDifference, SnapshotInfo } from "@quorumfs/client";
import { countText, formatBytes, gapError, invalidArgument, ListingGaps, noop, refused } from "@quorumfs/core";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { type Context, operationOptions } from "../context.js";
import { parseEnd } from "../options/moment.js";
import { tableText } from "../output/table.js";
import { printable, shellQuote, timeText } from "../output/wording.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { listable, mayLackPath, splitRemote } from "../transfer/remote-files.js";
import { schedule } from "./snapshot-schedule.js";

const lockOption = {
  type: "string",
  describe: "Nobody can delete it until this time (2030-01-01), or for this long (90d)",
  requiresArg: true,
} as const;

const create = command({
  names: ["create"],
  operands: "<bucket> [name]",
  shape: "BUCKET [NAME]",
  completes: ["bucket", "text"],
  describe: "Keep a bucket as it is at this moment",
  details: "It copies nothing. Read it as the bucket BUCKET--NAME. The default name is the time in UTC.",
  options: { "lock-until": lockOption },
  canBeSilent: true,
  examples: [
    ["$0 snapshot create photos monday", "Then read it as photos--monday"],
    ["$0 snapshot create backups --lock-until 30d", "A stolen key cannot destroy this one"],
  ],
  async run({ operands: [bucket = "", name], values: { "lock-until": until } }, context) {
    const lockedUntil = until === undefined ? undefined : parseEnd("lock-until", until, context.clock);
    const { snapshots } = await context.cluster();
    const snapshot = await snapshots.create(bucket, { ...operationOptions(context), name, lockedUntil });
    const lock = lockedUntil ? `, locked until ${lockEndText(snapshot)}` : "";
    await context.printer.one(snapshot, `snapshot ${snapshot.name} created${lock}; read it as ${snapshot.readAs}`);
  },
});

const list = command({
  names: ["list", "ls"],
  operands: "<bucket>",
  shape: "BUCKET",
  completes: ["bucket"],
  describe: "List a bucket's snapshots, oldest first, with the space that each holds",
  details: "HOLDS counts its files that were changed or deleted since. ALONE is the part that no other snapshot has.",
  options: {
    space: {
      type: "boolean",
      defaultDescription: "true",
      describe: "Count the space. Without this flag, a table waits only ten seconds for it",
    },
  },
  examples: [["$0 snapshot list photos", "All its snapshots"]],
  async run({ operands: [bucket = ""], values }, context) {
    const listed = await listSnapshots(context, bucket, values.space);
    const rows = listed.map((one) => [
      one.name,
      timeText(one.createdAt),
      ...[one.heldBytes, one.exclusiveBytes].map((bytes) => (bytes === undefined ? "-" : formatBytes(bytes))),
      lockEndText(one),
      one.readAs,
    ]);
    const header = ["NAME", "CREATED", "HOLDS", "ALONE", "LOCKED UNTIL", "READ AS"];
    await context.printer.list(listed, () => tableText(header, rows));
  },
});

const countingMsMax = 10_000;

/** Counting reads all older versions. Unless a person has asked for it, their table does not wait long for that. */
async function listSnapshots(context: Context, bucket: string, withSpace: boolean | undefined) {
  const { snapshots } = await context.cluster();
  const options = operationOptions(context);
  if (withSpace !== undefined || context.printer.format !== "table")
    return snapshots.list(bucket, { ...options, withSpace: withSpace ?? true });
  const tooSlow = new AbortController();
  const cancel = context.clock.after(countingMsMax, () => tooSlow.abort());
  try {
    const signal = AbortSignal.any([options.signal, tooSlow.signal]);
    return await snapshots.list(bucket, { ...options, signal, withSpace: true });
  } catch (thrown) {
    if (!tooSlow.signal.aborted) throw thrown;
    const listed = await snapshots.list(bucket, options);
    context.printer.note("the space takes longer to count; add --space to wait for it");
    return listed;
  } finally {
    cancel();
  }
}

function lockEndText({ lockedUntil }: SnapshotInfo): string {
  return lockedUntil ? timeText(lockedUntil) : "-";
}

const diff = command({
  names: ["diff"],
  operands: "<remote> <name> [later]",
  shape: "BUCKET[/PATH] NAME [LATER]",
  describe: "List the files that have changed since a snapshot, or between two",
  details: "PATH is a directory or a file.",
  options: {},
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 snapshot diff photos monday", "What a restore would take back"],
    ["$0 snapshot diff photos/2026 monday tuesday", "One day's changes in a directory"],
  ],
  async run({ operands: [where = "", name = "", to] }, context) {
    const { snapshots } = await context.cluster();
    const rows = context.printer.rows<SnapshotDifference>({
      line: ({ kind, path }) => `${kind.padEnd(7)}  ${printable(path)}`,
    });
    const gaps = new ListingGaps();
    const options = { ...operationOptions(context), to, onGap: gaps.add };
    for await (const one of snapshots.diff(await listable(context, where), name, options)) await rows.add(one);
    await rows.end();
    requireComplete(context, where, gaps);
  },
});

const restore = command({
  names: ["restore"],
  operands: "<remote> <name>",
  shape: "BUCKET[/PATH] NAME",
  describe: "Make a bucket, a directory or a file equal to a snapshot",
  details:
    "Without --only-deleted, it deletes the files that were added since. It copies no content. First it takes a\n" +
    "snapshot, whose restore undoes this one. If it is interrupted, run it again.",
  options: {
    "only-deleted": { type: "boolean", default: false, describe: "Bring back deleted files, and change nothing else" },
    "dry-run": { type: "boolean", default: false, describe: "Only list what would be restored and deleted" },
    yes: { type: "boolean", default: false, describe: "Do not ask for confirmation" },
  },
  canBeSilent: true,
  examples: [
    ["$0 snapshot restore photos/2026 monday", "Asks before it changes anything"],
    ["$0 snapshot restore photos monday --only-deleted", "Keeps what was added or changed since"],
  ],
  async run({ operands: [where = "", name = ""], values }, context) {
    const { printer } = context;
    if (mayLackPath(where)) throw invalidArgument(`to restore the whole bucket, leave out the slash of ${where}`);
    const onlyDeleted = values["only-deleted"];
    if (values["dry-run"]) return listChanges(context, { where, name, onlyDeleted });
    const { snapshots } = await context.cluster();
    const counts = { restored: 0, deleted: 0, skipped: 0 };
    const countsText = () => `${countText(counts.restored, "file")} restored, ${counts.deleted} deleted`;
    const gaps = new ListingGaps();
    if (!values.yes && !onlyDeleted && !(await confirmChanges(context, { where, name }, gaps))) {
      await noteIfEmpty(context, where, gaps);
      await printer.one({ earlierUndos: [], ...counts }, countsText());
      return requireComplete(context, where, gaps);
    }
    const endProgress = printer.progress(countsText);
    const result = await snapshots
      .restore(where, name, {
        ...operationOptions(context),
        onlyDeleted,
        onGap: gaps.add,
        onUndo(undo, earlier) {
          printer.note(`to undo this: quorumfs snapshot restore ${shellQuote(where)} ${undo.name}`);
          if (earlier.length > 0)
            printer.note(`earlier restores of ${name} have left ${earlier.map((one) => one.name).join(", ")}`);
        },
        onFile(path, outcome) {
          counts[outcome] += 1;
          if (outcome === "skipped") printer.note(`quorumfs: ${path} has just been changed, and stays as it is`);
        },
      })
      .finally(endProgress);
    if (!result.undo) await noteIfEmpty(context, where, gaps);
    await printer.one(result, countsText());
    requireComplete(context, where, gaps);
    if (result.skipped === 0) return;
    throw refused(`others changed ${countText(result.skipped, "file")} meanwhile; stop the writers and restore again`);
  },
});

async function listChanges(
  context: Context,
  { where, name, onlyDeleted }: { readonly where: string; readonly name: string; readonly onlyDeleted: boolean },
): Promise<void> {
  const { snapshots } = await context.cluster();
  const rows = context.printer.rows<{ path: string; action: "restore" | "delete"; dryRun: true }>({
    line: ({ path, action }) => `would ${action} ${printable(path)}`,
  });
  let isEqual = true;
  const gaps = new ListingGaps();
  const options = { ...operationOptions(context), onlyDeleted, onGap: gaps.add };
  for await (const { kind, path } of snapshots.diff(where, name, options)) {
    isEqual = false;
    await rows.add({ path, action: kind === "added" ? "delete" : "restore", dryRun: true });
  }
  await rows.end();
  if (isEqual) context.printer.note("quorumfs: nothing to restore");
  requireComplete(context, where, gaps);
}

function requireComplete({ printer }: Context, where: string, gaps: ListingGaps): void {
  const errors = gaps.all.map((gap) => gapError(splitRemote(where).bucket, [gap]));
  for (const error of errors) printer.problem(error);
  if (errors[0]) throw new Reported(errors[0], partialSuccess);
}

/** A mistyped path equals its snapshot too. So does one that a restore has just deleted, so this is no error. */
async function noteIfEmpty(context: Context, where: string, gaps: ListingGaps): Promise<void> {
  if (gaps.all.length > 0) return;
  const [bucket = ""] = where.split("/", 1);
  const prefix = where.slice(bucket.length + 1);
  const directory = prefix.replace(/[^/]$/, "$&/");
  for await (const entry of (await context.cluster()).list(bucket, {
    ...operationOptions(context),
    prefix,
    onGap: noop,
  }))
    if (entry.kind === "file" && (entry.path === prefix || entry.path.startsWith(directory))) return;
  context.printer.note(`quorumfs: ${where} has no files, neither now nor in the snapshot`);
}

/** @returns false if nothing differs @throws QuorumError unless the user agrees */
async function confirmChanges(
  context: Context,
  { where, name }: Record<"where" | "name", string>,
  gaps: ListingGaps,
): Promise<boolean> {
  const { snapshots } = await context.cluster();
  const counts = { added: 0, changed: 0, deleted: 0 };
  for await (const { kind } of snapshots.diff(where, name, { ...operationOptions(context), onGap: gaps.add }))
    counts[kind] += 1;
  const { added, changed, deleted } = counts;
  if (added + changed + deleted === 0) return false;
  const effect = `replaces ${countText(changed, "file")}, brings back ${deleted} and deletes ${added}`;
  await confirm(context, `This ${effect}. Continue?`, { effect });
  return true;
}

const lock = command({
  names: ["lock"],
  operands: "<bucket> <name>",
  shape: "BUCKET NAME --until TIME",
  completes: ["bucket", "text"],
  describe: "Keep everybody from deleting a snapshot, and its bucket",
  details: "A lock can be extended. Nobody can shorten it, not even an operator.",
  options: { until: { ...lockOption, demandOption: true } },
  canBeSilent: true,
  examples: [["$0 snapshot lock photos monday --until 90d", "It stays for at least 90 days"]],
  async run({ operands: [bucket = "", name = ""], values }, context) {
    const until = parseEnd("until", values.until, context.clock);
    const snapshot = await (await context.cluster()).snapshots.lock(bucket, name, until, operationOptions(context));
    await context.printer.one(snapshot, `snapshot ${name} is locked until ${lockEndText(snapshot)}`);
  },
});

const remove = command({
  names: ["delete"],
  operands: "<bucket> <name>",
  shape: "BUCKET NAME",
  completes: ["bucket", "text"],
  describe: "Delete a snapshot",
  options: {},
  canBeSilent: true,
  examples: [["$0 snapshot delete photos monday", "Its space is freed in the background"]],
  async run({ operands: [bucket = "", name = ""] }, context) {
    await (await context.cluster()).snapshots.delete(bucket, name, operationOptions(context));
    await context.printer.one({ bucket, name, deleted: true }, `snapshot ${name} deleted`);
  },
});

export const snapshot = group({
  name: "snapshot",
  describe: "Keep a bucket as it is at one moment, and go back to it",
  commands: [create, list, diff, restore, lock, remove, schedule],
});
