import type { SnapshotSchedule } from "@quorumfs/client";
import { invalidArgument, isReadOnlyHere } from "@quorumfs/core";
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
    const { buckets } = await context.cluster();
    const call = operationOptions(context);
    let info = await buckets.settings(bucket, call);
    if (values.off) info = await buckets.setSettings(bucket, { snapshotSchedule: null }, call);
    if (hasFields) {
      const before = info.settings.snapshotSchedule;
      const { every = before?.every, keep = before?.keep, lock = before?.lock ?? "none" } = values;
      if (every === undefined || keep === undefined) throw invalidArgument("a new schedule needs --every and --keep");
      const snapshotSchedule = { every, keep, ...(lock !== "none" && { lock }) };
      info = await buckets.setSettings(bucket, { snapshotSchedule }, { ...call, ifRevision: info.revision });
    }
    const { snapshotSchedule: after = null } = info.settings;
    if (after && isReadOnlyHere(await buckets.info(bucket, call)))
      context.printer.note(`this schedule rests while ${bucket} is read-only at this site`);
    await context.printer.one(
      { bucket, schedule: after },
      after ? `${bucket} gets a snapshot ${scheduleText(after)}` : `${bucket} has no snapshot schedule`,
    );
  },
});

export function scheduleText({ every, keep, lock }: SnapshotSchedule): string {
  return `every ${every}${lock === undefined ? "" : `, locked for ${lock}`}, keeping ${keep}`;
}
