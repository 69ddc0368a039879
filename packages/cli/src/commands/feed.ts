import type { BucketInfo } from "@quorumfs/client";
import { feedKeepMsDefault, invalidArgument, parseDuration, parseKeepDuration } from "@quorumfs/core";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { scopeOf } from "../transfer/remote-files.js";

const list = command({
  names: ["ls", "list"],
  operands: "",
  shape: "",
  describe: "Show which buckets have a change feed",
  options: {},
  examples: [["$0 feed ls", "All buckets"]],
  async run(_input, context) {
    const buckets = await (await context.cluster()).buckets.list(operationOptions(context));
    const rows = context.printer.rows<BucketInfo>({ line: lineOf });
    for (const bucket of buckets) await rows.add(bucket);
    await rows.end();
  },
});

const on = command({
  names: ["on"],
  operands: "<bucket>",
  shape: "BUCKET",
  describe: "Turn a change feed on, or set how long it keeps changes",
  options: {
    keep: { type: "string", describe: "How long a reader may be away; default: as before, or 7d", requiresArg: true },
  },
  examples: [["$0 feed on files --keep 30d", "Keep changes for a month"]],
  async run({ operands: [bucket = ""], values: { keep } }, context) {
    const { feedKeepMs } = await (await context.cluster()).buckets.info(bucket, operationOptions(context));
    const keepMs = keep === undefined ? feedKeepMs || feedKeepMsDefault : Math.round(parseKeepDuration(keep));
    if (keepMs === 0) throw invalidArgument("--keep must be at least 1s");
    await setFeed(context, bucket, keepMs);
  },
});

const off = command({
  names: ["off"],
  operands: "<bucket>",
  shape: "BUCKET",
  describe: "Turn a change feed off; its cursors expire, and it stays off until it is turned on",
  options: {},
  examples: [["$0 feed off files", "Stop logging changes"]],
  run: ({ operands: [bucket = ""] }, context) => setFeed(context, bucket, 0),
});

const cursor = command({
  names: ["cursor"],
  operands: "<remote>",
  shape: "BUCKET[/PATH]",
  describe: "Print a cursor for the present moment, for watch --since",
  options: {},
  examples: [["$0 feed cursor files > job.cursor", "Before a full pass over the bucket"]],
  async run({ operands: [remote = ""] }, context) {
    const { bucket, prefix } = await scopeOf(context, remote);
    const currentCursor = await (await context.cluster()).watchCursor(bucket, { ...operationOptions(context), prefix });
    await context.printer.one({ cursor: currentCursor }, currentCursor);
  },
});

export const feed = group({
  name: "feed",
  describe: "Manage the change feeds of buckets",
  commands: [list, on, off, cursor],
});

async function setFeed(context: Context, name: string, keepMs: number): Promise<void> {
  const bucket = await (await context.cluster()).buckets.setFeed(name, keepMs, operationOptions(context));
  await context.printer.one(bucket, lineOf(bucket));
}

function lineOf({ name, feedKeepMs }: BucketInfo): string {
  if (feedKeepMs === undefined) return `${name}: off until it is first watched`;
  if (feedKeepMs === 0) return `${name}: off`;
  const unit = ["d", "h", "min"].find((candidate) => feedKeepMs % parseDuration(`1${candidate}`) === 0) ?? "s";
  return `${name}: on, keeps changes for ${feedKeepMs / parseDuration(`1${unit}`)}${unit}`;
}
