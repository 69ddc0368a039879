import { kmsFlags } from "@quorumfs/service/flags";
import { command } from "../command.js";
import { allowLossOption } from "../transfer/judgement.js";

const text = { type: "string", requiresArg: true } as const;
const toggle = { type: "boolean", default: false } as const;

export const importCommand = command({
  names: ["import"],
  operands: "<url> [buckets..]",
  shape: "URL [NAME...]",
  describe: "Move the buckets of MinIO or another S3 store here, with versions, locks, settings and users",
  details:
    "It takes all buckets, or those that you name, and needs the store's key in AWS_ACCESS_KEY_ID and\n" +
    "AWS_SECRET_ACCESS_KEY. It first prints a plan, never writes to the store, and continues where it stopped when\n" +
    "you run it again. Lifecycle rules and notifications begin when a run without --follow has ended.",
  options: {
    "dry-run": { ...toggle, describe: "Only print the plan, with all that cannot be carried over" },
    follow: { ...toggle, describe: "Keep copying changes until Ctrl-C; then run it once more without this flag" },
    again: { ...toggle, describe: "Go on with an import that has ended; it purges what the store has lost since" },
    verify: { ...toggle, describe: "Only compare both sides, and print each difference" },
    content: { ...toggle, default: true, describe: "With --verify: read all content; --no-content compares the rest" },
    accounts: {
      type: "boolean",
      describe: "Include MinIO's users, groups and policies",
      defaultDescription: "unless buckets are named",
    },
    "skip-unreadable": { ...toggle, describe: "Go on with the newer versions of a key after one that cannot be read" },
    "skip-denied": {
      ...toggle,
      describe: "Go on without the versions, locks, tags and settings that the store's key may not read",
    },
    "accept-damaged": { ...toggle, describe: "Copy content that does not match the store's ETag or checksum" },
    "allow-plaintext": { ...toggle, describe: "Without named keys, store encrypted objects as plaintext" },
    "allow-exposure": { ...toggle, describe: "Copy objects although they lack tags or a policy that a Deny needs" },
    ...allowLossOption,
    "accept-losses": {
      type: "number",
      default: 0,
      requiresArg: true,
      describe:
        "Purge up to this many versions, accounts and settings in a pass, even if their loss looks like an accident",
    },
    "accept-source": { ...text, describe: "Go on although the MinIO at the URL has this other deployment id" },
    interval: { ...text, default: "10s", describe: "Time between status lines, and between the passes of --follow" },
    "s3-region": { ...text, describe: "The store's region", defaultDescription: "AWS_REGION or us-east-1" },
    ...kmsFlags,
  },
  examples: [
    ["$0 import http://minio:9000 --dry-run", "Show what would be moved, and what would not"],
    ["$0 import http://minio:9000 --follow", "Copy everything, and then each change"],
    ["$0 import http://minio:9000 photos --verify", "Compare one bucket, byte for byte"],
  ],
  async run({ operands: [url = "", ...buckets], values }, context) {
    // Loaded on demand, so that its libraries do not slow down the start of other commands.
    const { runImport } = await import("../import/run-import.js");
    const { openNamedKeys } = await import("../adapters/named-keys.js");
    const kms = await openNamedKeys(values, context);
    await runImport(context, { ...values, url, buckets, kms }).finally(() => kms?.close());
  },
});
