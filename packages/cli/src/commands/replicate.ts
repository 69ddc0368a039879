import { command } from "../command.js";
import { allowLossOption } from "../transfer/judgement.js";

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
      describe: "Delete files that are deleted in the source; --no-delete keeps them",
    },
    overwrite: { ...toggle, describe: "Start even though the target already has files" },
    resync: {
      ...toggle,
      describe: "With --once: make the target equal to the source, even if the source has lost files",
    },
    verify: { ...toggle, describe: "Read every file back from the target, and replace those that are wrong" },
    ...allowLossOption,
    "allow-exposure": { ...toggle, describe: "Copy files although a Deny that hides them does not cover the target" },
    "allow-plaintext": { ...toggle, describe: "Copy files with AES256 although the target cannot encrypt them" },
    "compare-every": {
      ...text,
      default: "24h",
      describe: "How often to compare all files, to find changes in the target; or off",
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
    // Loaded on demand, so that its libraries do not slow down the start of other commands.
    const { runReplication } = await import("../replicate/run-replication.js");
    await runReplication(context, { source, target, ...values });
  },
});
