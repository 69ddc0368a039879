import type { LifecycleAction, LifecyclePass, LifecycleRule } from "@quorumfs/client";
import {
  dayMs,
  durationText,
  formatBytes,
  invalidArgument,
  parseBytes,
  QuorumError,
  storedBucketRules,
  writtenBucketRules,
} from "@quorumfs/core";
import { dayText, parseTimeMs } from "../adapters/parse-time.js";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { printable, timeText } from "../output/wording.js";
import { confirmRulePath } from "../transfer/confirm-deletion.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { splitRemote } from "../transfer/remote-files.js";
import { changeRules, filesText, removeRules, unusedId } from "./bucket-rules.js";
import { parseTag } from "./bucket-settings.js";

const text = { type: "string", requiresArg: true } as const;

const add = command({
  names: ["add"],
  operands: "<remote>",
  shape: "BUCKET[/PATH]",
  describe: "Add a lifecycle rule; it begins to apply an hour later",
  details:
    "PATH is a file or a folder, and PATH* all paths that begin so. Ages are whole days, like 30d, and end at the next midnight UTC.",
  options: {
    expire: { ...text, describe: "Delete files at this age, or all from this date on, like 2030-01-01" },
    "all-versions": { type: "boolean", describe: "With --expire AGE: remove such files for good, with all versions" },
    "expire-deleted": { ...text, describe: "Remove all versions of a file this long after it was deleted" },
    "expire-older": { ...text, describe: "Remove older versions this long after they were replaced" },
    keep: {
      type: "number",
      requiresArg: true,
      describe: "Keep this many older versions of each file; without --expire-older, remove the rest at once",
    },
    "expire-markers": { type: "boolean", describe: "Remove delete markers that have no versions behind them" },
    "abort-uploads": { ...text, describe: "Abort unfinished uploads at this age" },
    tag: { ...text, array: true, describe: "Only files with this S3 tag, as KEY=VALUE; repeatable" },
    "larger-than": { ...text, describe: "Only files above this size, like 10MiB" },
    "smaller-than": { ...text, describe: "Only files below this size" },
    id: { ...text, describe: "The name of the rule, which replaces a rule of that name; default: rule-N" },
    "dry-run": { type: "boolean", default: false, describe: "Show what the rule would remove now, and do not add it" },
    yes: { alias: "y", type: "boolean", default: false, describe: "Take BUCKET/ for the whole bucket without asking" },
  },
  canBeSilent: true,
  examples: [
    ["$0 lifecycle add files/logs/ --expire 90d", "Delete logs after 90 days"],
    [
      "$0 lifecycle add docs --expire-older 30d --keep 5",
      "Keep older versions for 30 days, and the last five for good",
    ],
    ["$0 lifecycle add files --abort-uploads 2d", "Clean up after interrupted S3 uploads"],
  ],
  async run({ operands: [remote = ""], values }, context) {
    const { bucket, rest: prefix } = splitRemote(remote);
    const { expire, keep, tag, "expire-older": older, "expire-deleted": deleted, "abort-uploads": uploads } = values;
    const { "larger-than": larger, "smaller-than": smaller, "expire-markers": expireMarkers } = values;
    const actions = {
      ...(expire !== undefined && expiryOf(expire)),
      ...(values["all-versions"] && { expireAllVersions: true }),
      ...(deleted !== undefined && { expireDeletedDays: daysOf("expire-deleted", deleted) }),
      ...(expireMarkers && { expireMarkers }),
      ...(older !== undefined && { expireOlderDays: daysOf("expire-older", older) }),
      ...(keep !== undefined && { keepOlder: keep }),
      ...(uploads !== undefined && { abortUploadsDays: daysOf("abort-uploads", uploads) }),
    };
    if (Object.keys(actions).length === 0) throw invalidArgument("say what the rule does, such as --expire 90d");
    const tags = new Map(tag?.map(parseTag));
    if (tags.size < (tag?.length ?? 0)) throw invalidArgument("give each key in --tag once");
    const ruleFields = {
      ...(prefix !== "" && { prefix }),
      ...(tags.size > 0 && { tags: Object.fromEntries(tags) }),
      ...(larger !== undefined && { largerThan: parseBytes(larger) }),
      ...(smaller !== undefined && { smallerThan: parseBytes(smaller) }),
      ...actions,
    };
    if (values["dry-run"]) {
      return runPass(context, bucket, {
        dryRun: true,
        rules: storedBucketRules([{ id: values.id ?? "new", ...ruleFields }]),
      });
    }
    if (!values.yes) await confirmRulePath(context, remote);
    await changeRules(context, { bucket, kind: "lifecycle" }, (rules) => [
      ...rules.filter(({ id }) => id !== values.id),
      { id: values.id ?? unusedId(rules), ...ruleFields },
    ]);
    await show(context, bucket);
  },
});

function expiryOf(value: string): Pick<LifecycleRule, "expireDays" | "expireAtMs"> {
  if (!value.includes("-")) return { expireDays: daysOf("expire", value) };
  const expireAtMs = parseTimeMs(`${value}T00:00:00Z`);
  if (!Number.isNaN(expireAtMs) && dayText(expireAtMs) === value) return { expireAtMs };
  throw invalidArgument(`--expire ${JSON.stringify(value)} is not a date like 2030-01-01`);
}

function daysOf(flag: string, value: string): number {
  if (/^[1-9]\d*d$/.test(value)) return Number.parseInt(value, 10);
  throw invalidArgument(`--${flag} takes whole days, like 30d; got ${JSON.stringify(value)}`);
}

const list = command({
  names: ["list", "ls"],
  completes: ["bucket"],
  operands: "<bucket>",
  shape: "BUCKET",
  describe: "Show a bucket's lifecycle rules, and what the last pass did",
  options: {},
  examples: [["$0 lifecycle list files", "The rules of one bucket"]],
  run: ({ operands: [bucket = ""] }, context) => show(context, bucket),
});

const remove = removeRules({ kind: "lifecycle", command: "lifecycle", show });

const run = command({
  names: ["run"],
  completes: ["bucket"],
  operands: "<bucket>",
  shape: "BUCKET",
  describe: "Apply a bucket's lifecycle rules now, instead of waiting for the cluster",
  options: { "dry-run": { type: "boolean", default: false, describe: "Only show what is due" } },
  canBeSilent: true,
  examples: [["$0 lifecycle run files --dry-run", "What would be removed now"]],
  run: ({ operands: [bucket = ""], values }, context) => runPass(context, bucket, { dryRun: values["dry-run"] }),
});

export const lifecycle = group({
  name: "lifecycle",
  describe: "Expire files, older versions and unfinished uploads by rules",
  commands: [add, list, remove, run],
});

async function show(context: Context, bucket: string): Promise<void> {
  const status = await (await context.cluster()).lifecycle.status(bucket, operationOptions(context));
  const { lastPass } = status;
  const rules = writtenBucketRules(status.rules);
  const rows = rules.map((rule) => [printable(rule.id), printable(filterText(bucket, rule)), actionsText(rule)]);
  const lines = [
    rules.length > 0 ? tableText(["ID", "FILES", "ACTIONS"], rows) : `${bucket} has no lifecycle rules`,
    lastPass ? `last pass ${timeText(lastPass.endedAt)}: ${passText(lastPass, "removed")}` : [],
    !lastPass && rules.length > 0
      ? `no pass yet; \`quorumfs lifecycle run ${bucket} --dry-run\` shows what is due`
      : [],
    // For testing rules, the SuperNode can shorten their day (`--lifecycle-day`).
    status.dayMs === dayMs ? [] : `a day lasts ${durationText(status.dayMs / 1000)} in this cluster`,
  ];
  await context.printer.one({ bucket, ...status, rules }, lines.flat().join("\n"));
}

function filterText(bucket: string, { prefix = "", tags = {}, largerThan, smallerThan }: LifecycleRule): string {
  return [
    filesText(bucket, { prefix }),
    ...Object.entries(tags).map(([key, value]) => `${key}=${value}`),
    ...(largerThan === undefined ? [] : [`above ${formatBytes(largerThan)}`]),
    ...(smallerThan === undefined ? [] : [`below ${formatBytes(smallerThan)}`]),
  ].join(", ");
}

function actionsText(rule: LifecycleRule): string {
  const { disabled, expireDays, expireAtMs, expireMarkers, expireOlderDays, keepOlder, abortUploadsDays } = rule;
  const actions = [
    expireDays && `expire ${rule.expireAllVersions ? "all versions " : ""}after ${expireDays}d`,
    rule.expireDeletedDays && `expire all versions of deleted files after ${rule.expireDeletedDays}d`,
    expireAtMs && `expire from ${dayText(expireAtMs)}`,
    expireMarkers && "expire delete markers",
    expireOlderDays && `expire older versions after ${expireOlderDays}d`,
    keepOlder && `keep ${keepOlder} older`,
    abortUploadsDays && `abort uploads after ${abortUploadsDays}d`,
  ];
  return `${disabled ? "disabled: " : ""}${actions.filter(Boolean).join(", ")}`;
}

async function runPass(
  context: Context,
  bucket: string,
  passOptions: { readonly dryRun: boolean; readonly rules?: readonly LifecycleRule[] },
): Promise<void> {
  const { printer } = context;
  const rows = printer.rows<Omit<LifecycleAction, "error">>({ line: actionLine, under: "actions" });
  let failure: QuorumError | undefined;
  const onAction = ({ error, ...action }: LifecycleAction): Promise<void> => {
    if (error) printer.problem((failure = error));
    return rows.add(action);
  };
  const options = { ...operationOptions(context), ...passOptions, signal: context.stopping, onAction };
  const pass = await (await context.cluster()).lifecycle.run(bucket, options);
  await rows.end({ value: { pass }, text: passText(pass, passOptions.dryRun ? "would remove" : "removed") });
  // A gap in the listing is the only failure that has no action.
  if (!failure && pass.error) printer.problem((failure = new QuorumError({ code: "corrupt", message: pass.error })));
  if (failure) throw new Reported(failure, partialSuccess);
}

function actionLine({ outcome, kind, name, id, size, rule }: Omit<LifecycleAction, "error">): string {
  const subject = `${printable(name)}${id === undefined ? "" : `  ${id}`}`;
  return `${outcome.padEnd(7)}  ${kind.padEnd(7)}  ${formatBytes(size).padStart(10)}  ${subject}  (${printable(rule)})`;
}

function passText(pass: LifecyclePass, verb: string): string {
  const nouns = { files: "file", versions: "older version", markers: "delete marker", uploads: "upload" } as const;
  const removed = (["files", "versions", "markers", "uploads"] as const)
    .filter((kind) => pass[kind] > 0)
    .map((kind) => `${pass[kind]} ${nouns[kind]}${pass[kind] === 1 ? "" : "s"}`);
  return [
    `examined ${pass.examined}`,
    `${verb} ${removed.length > 0 ? `${removed.join(", ")} (${formatBytes(pass.bytes)})` : "nothing"}`,
    pass.locked && `${pass.locked} locked`,
    pass.changed && `${pass.changed} changed meanwhile`,
    pass.failed && `${pass.failed} failed`,
    pass.error && printable(pass.error),
  ]
    .filter(Boolean)
    .join("; ");
}
