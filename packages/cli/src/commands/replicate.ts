import { createHash } from "node:crypto";
import { join } from "node:path";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { ReplicationFile } from "../adapters/replication-file.js";
import { command } from "../command.js";
import type { Context } from "../context.js";
import { completeUntilMs } from "../replicate/checkpoint.js";
import { lagText } from "../replicate/status.js";
import { parseBucketPrefix, parseTarget, urlOf } from "../replicate/target-address.js";
import { parseInterval } from "../options/moment.js";

const text = { type: "string", requiresArg: true } as const;
const toggle = { type: "boolean", default: false } as const;

export const replicate = command({
  names: ["replicate"],
  operands: "<source> <target>",
  shape: "BUCKET[/PREFIX] TARGET",
  describe: "Keep a copy of a bucket up to date in another cluster or an S3 store",
  details:
    "TARGET is CONTEXT:BUCKET, quorumfs://HOST:PORT/BUCKET, s3://BUCKET or a BUCKET in this cluster, each with an\n" +
    "optional /PREFIX. The bucket must exist. S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The command\n" +
    "waits out failures of either side, and continues where it stopped when you run it again.",
  options: {
    once: { ...toggle, describe: "Exit when the copy has caught up" },
    status: { ...toggle, describe: "Only show the lag of this replication, whether it is running or not" },
    delete: {
      ...toggle,
      default: true,
      describe: "Delete files that the source does not have; --no-delete keeps them",
    },
    overwrite: { ...toggle, describe: "Start even though the target already has files" },
    verify: { ...toggle, describe: "Read every file back from the target, and replace those with a wrong SHA-256" },
    "compare-every": {
      ...text,
      default: "24h",
      describe: "How often to compare all files, to undo changes in the target; or off",
    },
    "state-file": { ...text, describe: "Where progress is saved", defaultDescription: "in ~/.local/state/quorumfs" },
    interval: { ...text, default: "10s", describe: "Time between status lines" },
    "s3-endpoint": { ...text, describe: "URL of the S3 store", defaultDescription: "AWS_ENDPOINT_URL" },
    "s3-region": { ...text, describe: "Its region", defaultDescription: "AWS_REGION or us-east-1" },
    "metrics-port": { ...text, default: "off", describe: "Serve Prometheus metrics on this port" },
    "metrics-host": { ...text, default: "127.0.0.1", describe: "Address to serve them on" },
  },
  canBeSilent: true,
  examples: [
    ["$0 replicate files backup:files", "Copy to the cluster of the context backup"],
    ["$0 replicate files s3://copy --s3-endpoint https://s3.example", "Copy to an S3 store"],
    ["$0 replicate files backup:files --once --verify", "Catch up, check every byte, and exit"],
  ],
  async run({ operands: [source = "", target = ""], values }, context) {
    const from = parseBucketPrefix(source);
    const to = await parseTarget(context, target, { endpoint: values["s3-endpoint"], region: values["s3-region"] });
    const route = `${urlOf({ kind: "cluster", cluster: context.config, ...from })} to ${urlOf(to)}`;
    const stateFile = new ReplicationFile(values["state-file"] ?? defaultStatePath(context, route));
    if (values.status) return showStatus(context, stateFile);
    // Loaded on demand, so that its libraries do not slow down the start of other commands.
    const { Replication } = await import("../replicate/replication.js");
    const replication = new Replication(context, {
      from,
      to,
      stateFile,
      once: values.once,
      deletes: values.delete,
      overwrite: values.overwrite,
      readsBack: values.verify,
      passEveryMs:
        values["compare-every"] === "off" ? Infinity : parseInterval("compare-every", values["compare-every"]),
      reportEveryMs: parseInterval("interval", values.interval),
      metrics: { host: values["metrics-host"], port: values["metrics-port"] },
    });
    const unlock = stateFile.lock();
    if (!context.config.quiet)
      context.printer.note(`quorumfs: replicating ${route}; progress is saved in ${stateFile.path}`);
    await replication.run().finally(unlock);
  },
});

function defaultStatePath({ environment: { XDG_STATE_HOME, HOME } }: Context, route: string): string {
  const directory = XDG_STATE_HOME || (HOME && join(HOME, ".local", "state"));
  if (!directory) throw invalidArgument("there is no place to save progress; set HOME or add --state-file");
  return join(
    directory,
    "quorumfs",
    "replications",
    `${createHash("sha256").update(route).digest("hex").slice(0, 16)}.json`,
  );
}

async function showStatus({ clock, printer }: Context, stateFile: ReplicationFile): Promise<void> {
  const checkpoint = await stateFile.read();
  if (!checkpoint)
    throw new QuorumError({
      code: "not_found",
      message: `this replication has not run yet: ${stateFile.path} does not exist`,
    });
  const lagSeconds = Math.max(0, clock.wallMs() - completeUntilMs(checkpoint)) / 1000;
  const status = { lagSeconds, pending: checkpoint.pending.length, comparing: checkpoint.pass !== undefined };
  await printer.one(status, `${lagText(status)}${status.comparing ? "; not all files have been compared yet" : ""}`);
}
