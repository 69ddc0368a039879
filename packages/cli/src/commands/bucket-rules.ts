/** What `lifecycle` and `notify` share: both edit a list of rules with ids in a bucket's settings. */
import type { BucketSettings } from "@quorumfs/client";
import { invalidArgument, notFound, storedBucketRules, writtenBucketRules } from "@quorumfs/core";
import { type Command, command } from "../command.js";
import { type Context, operationOptions } from "../context.js";

type Kind = "lifecycle" | "notifications";
type Rule<Of extends Kind> = NonNullable<BucketSettings[Of]>[number];

/** Edits a bucket's rules, with paths as people write them. Fails if the settings change concurrently. */
export async function changeRules<Of extends Kind>(
  context: Context,
  { bucket, kind }: { readonly bucket: string; readonly kind: Of },
  change: (rules: readonly Rule<Of>[]) => readonly Rule<Of>[],
): Promise<void> {
  const { buckets } = await context.cluster();
  const { revision: ifRevision, settings } = await buckets.settings(bucket, operationOptions(context));
  const rules = storedBucketRules(change(writtenBucketRules<Rule<Of>>(settings[kind] ?? [])));
  const options = { ...operationOptions(context), ifRevision };
  await buckets.setSettings(bucket, { [kind]: rules.length > 0 ? rules : null }, options);
}

/** For a table: the path of a rule as people write it, but with a `*` after a folder. */
export function filesText(bucket: string, { prefix = "", suffix = "" }: { prefix?: string; suffix?: string }): string {
  const files = `${bucket}/${prefix}`.replace(/\/$/, "/*");
  return suffix === "" || files.endsWith("*") ? files + suffix : `${files}, *${suffix}`;
}

export function unusedId(rules: readonly { readonly id: string }[]): string {
  let number = rules.length + 1;
  while (rules.some(({ id }) => id === `rule-${number}`)) number += 1;
  return `rule-${number}`;
}

export function removeRules(options: {
  readonly kind: Kind;
  /** The name of the command group, for the example in the help. */
  readonly command: string;
  readonly show: (context: Context, bucket: string) => Promise<void>;
}): Command {
  const { kind, show } = options;
  return command({
    names: ["remove", "rm"],
    completes: ["bucket", "text"],
    operands: "<bucket> [ids..]",
    shape: "BUCKET [ID...]",
    describe: "Remove rules from a bucket",
    options: { all: { type: "boolean", default: false, describe: "Remove all of them" } },
    canBeSilent: true,
    examples: [[`$0 ${options.command} remove files rule-1`, "One rule"]],
    async run({ operands: [bucket = "", ...ids], values: { all } }, context) {
      if (all === ids.length > 0) throw invalidArgument("give either the ids of rules, or --all");
      await changeRules(context, { bucket, kind }, (rules) => {
        const unknownId = ids.find((id) => !rules.some((rule) => rule.id === id));
        if (unknownId === undefined) return all ? [] : rules.filter(({ id }) => !ids.includes(id));
        throw notFound(`bucket ${bucket} has no rule ${JSON.stringify(unknownId)}`);
      });
      await show(context, bucket);
    },
  });
}
