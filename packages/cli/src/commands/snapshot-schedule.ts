import type { SnapshotSchedule } from "@quorumfs/client";
import { invalidArgument, isReadOnlyHere, spelledOutSchedule } from "@quorumfs/core";
import { command } from "../command.js";
import { operationOptions } from "../context.js";

const text = { type: "string", requiresArg: true } as const;

export const schedule = command({
  names: ["schedule"],
  completes: ["bucket"],
  operands: "<bucket>",
  shape: "BUCKET",
  describe: "Show or change how often the cluster takes snapshots of a bucket",
  details: "After each new one, it deletes the scheduled snapshots beyond --keep, unless they are locked.",
  options: {
    every: { ...text, describe: "The time between two snapshots, like 1h or 1d" },
    keep: { type: "number", requiresArg: true, describe: "How many to keep, from 1 to 200" },
    lock: { ...text, describe: "Lock each new one for this long, like 7d; or none" },
    off: { type: "boolean", default: false, describe: "Remove the schedule; its snapshots stay" },
  },
  canBeSilent: true,
  examples: [["$0 snapshot schedule files --every 1h --keep 48", "Every hour of the last two days"]],
  async run({ operands: [bucket = ""], values }, context) {
    const hasFields = [values.every, values.keep, values.lock].some((value) => value !== undefined);
    if (values.off && hasFields) throw invalidArgument("--off excludes --every, --keep and --lock");
    const { buckets, sites } = await context.cluster();
    const call = operationOptions(context);
    const { site } = await buckets.info(bucket, call);
    const isCopy = isReadOnlyHere({ site });
    const { settings, revision } = await buckets.settings(bucket, call);
    const stored = isCopy ? site?.schedule : settings.snapshotSchedule;
    const before = stored && spelledOutSchedule(stored);
    const { every = before?.every, keep = before?.keep, lock = before?.lock ?? "none" } = values;
    const isComplete = every !== undefined && keep !== undefined;
    if (hasFields && !isComplete) throw invalidArgument("a new schedule needs --every and --keep");
    const after = isComplete && !values.off ? { every, keep, ...(lock !== "none" && { lock }) } : null;
    if (hasFields || values.off) {
      if (isCopy) await sites.schedule(bucket, after, call);
      // The setting takes over after a promotion.
      if (!isCopy || !site?.withSettings)
        await buckets.setSettings(
          bucket,
          { snapshotSchedule: after },
          { ...call, ...(after && { ifRevision: revision }) },
        );
    }
    if (isCopy && settings.snapshotSchedule && site?.withSettings)
      context.printer.note(`the source's schedule rests while ${bucket} is read-only at this site`);
    await context.printer.one(
      { bucket, schedule: after },
      after ? `${bucket} gets a snapshot ${scheduleText(after)}` : `${bucket} has no snapshot schedule`,
    );
  },
});

export function scheduleText({ every, keep, lock }: SnapshotSchedule): string {
  return `every ${every}${lock === undefined ? "" : `, locked for ${lock}`}, keeping ${keep}`;
}
