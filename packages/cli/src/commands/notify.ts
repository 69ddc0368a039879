import type { NotifierProgress } from "@quorumfs/connectors";
import { invalidArgument, targetArn, writtenBucketRules } from "@quorumfs/core";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { reporterOf } from "../output/reporter.js";
import { tableText } from "../output/table.js";
import { printable } from "../output/wording.js";
import { splitRemote } from "../transfer/remote-files.js";
import { changeRules, filesText, removeRules, unusedId } from "./bucket-rules.js";
import { cursorFile, openWebhook, webhookOptions } from "./watch.js";

const text = { type: "string", requiresArg: true } as const;
const events = { put: "s3:ObjectCreated:*", delete: "s3:ObjectRemoved:*" } as const;

const serve = command({
  names: ["serve"],
  operands: "<target>",
  shape: "TARGET",
  describe: "Send the notifications of a target to its webhook; run it as a service",
  details:
    "The first start registers the target, which needs the operate right. After that, the list right on the buckets is enough.",
  options: {
    webhook: { ...text, demandOption: true, describe: "POST S3 event notifications to this URL" },
    ...webhookOptions,
    "cursor-file": { ...text, demandOption: true, describe: "Keep the progress in this file, and resume from it" },
  },
  examples: [
    ["$0 notify serve hook --webhook https://example.com/hook --cursor-file hook.cursors", "Serve the target hook"],
  ],
  async run({ operands: [target = ""], values }, context) {
    const { printer, clock, stopping: signal } = context;
    const webhook = await openWebhook(context, { ...values, url: values.webhook, retryForMs: Infinity });
    const file = cursorFile(values["cursor-file"]);
    const progress = parseProgress(await file.read(), { target, path: values["cursor-file"] });
    const save = (buckets: NotifierProgress) => file.write(JSON.stringify({ target, buckets }));
    await save(progress);
    const cluster = await context.cluster();
    const { notificationTargets: targets } = cluster;
    const isRegistered = (await targets.list(operationOptions(context))).includes(target);
    if (!isRegistered) await targets.add(target, operationOptions(context));
    printer.note(`quorumfs: serving ${targetArn({ target })}`);
    const { Notifier } = await import("@quorumfs/connectors");
    await new Notifier({
      cluster,
      target,
      webhook,
      progress,
      save,
      clock,
      reporter: reporterOf(printer),
      signal,
    }).run();
  },
});

function parseProgress(stored: string | undefined, { target, path }: Record<"target" | "path", string>) {
  if (stored === undefined) return {};
  try {
    const parsed = JSON.parse(stored) as { readonly target: string; readonly buckets: NotifierProgress };
    if (parsed.target === target) return parsed.buckets;
  } catch {
    // Reported below.
  }
  throw invalidArgument(`${path} is not the cursor file of target ${target}`);
}

const add = command({
  names: ["add"],
  completes: ["remote", "text"],
  operands: "<remote> <target>",
  shape: "BUCKET[/PATH] TARGET",
  describe: "Add a rule that sends a bucket's changes to a target",
  details: "PATH is a file or a folder, and PATH* all paths that begin so.",
  options: {
    event: { choices: ["put", "delete"] as const, requiresArg: true, describe: "Only these changes; default: both" },
    suffix: { ...text, describe: "Only paths that end with this" },
    id: { ...text, describe: "The name of the rule, which replaces a rule of that name; default: rule-N" },
  },
  canBeSilent: true,
  examples: [["$0 notify add files/photos/ hook --event put --suffix .jpg", "Notify the target hook of new photos"]],
  async run({ operands: [remote = "", target = ""], values: { event, suffix, id } }, context) {
    const { bucket, rest: prefix } = splitRemote(remote);
    const ruleFields = {
      target,
      events: event ? [events[event]] : Object.values(events),
      ...(prefix && { prefix }),
      ...(suffix && { suffix }),
    };
    await changeRules(context, { bucket, kind: "notifications" }, (rules) => [
      ...rules.filter((rule) => rule.id !== id),
      { id: id ?? unusedId(rules), ...ruleFields },
    ]);
    await show(context, bucket);
  },
});

const list = command({
  names: ["list", "ls"],
  completes: ["bucket"],
  operands: "[bucket]",
  shape: "[BUCKET]",
  describe: "Show a bucket's notification rules, or the registered targets",
  options: {},
  examples: [
    ["$0 notify list", "The targets, with their ARNs for S3 clients"],
    ["$0 notify list files", "The rules of one bucket"],
  ],
  async run({ operands: [bucket] }, context) {
    if (bucket !== undefined) return show(context, bucket);
    const names = await (await context.cluster()).notificationTargets.list(operationOptions(context));
    const targets = names.map((target) => ({ target, arn: targetArn({ target }) }));
    const rows = targets.map(({ target, arn }) => [target, arn]);
    await context.printer.one({ targets }, rows.length > 0 ? tableText(["TARGET", "ARN"], rows) : "no targets");
  },
});

const unregister = command({
  names: ["unregister"],
  operands: "<target>",
  shape: "TARGET",
  describe: "Remove a target that no rule names any more",
  options: {},
  canBeSilent: true,
  examples: [["$0 notify unregister hook", "Buckets can no longer add rules for it"]],
  async run({ operands: [target = ""] }, context) {
    await (await context.cluster()).notificationTargets.remove(target, operationOptions(context));
    await context.printer.one({ target }, `target ${target} is not registered any more`);
  },
});

export const notify = group({
  name: "notify",
  describe: "Send S3 event notifications to webhooks, by rules that buckets have",
  commands: [serve, add, list, removeRules({ kind: "notifications", command: "notify", show }), unregister],
});

async function show(context: Context, bucket: string): Promise<void> {
  const { settings } = await (await context.cluster()).buckets.settings(bucket, operationOptions(context));
  const rules = writtenBucketRules(settings.notifications ?? []);
  const rows = rules.map((rule) =>
    [rule.id, filesText(bucket, rule), rule.target, rule.events.join(", ")].map(printable),
  );
  const table = tableText(["ID", "FILES", "TARGET", "EVENTS"], rows);
  await context.printer.one({ bucket, rules }, rules.length > 0 ? table : `${bucket} has no notification rules`);
}
