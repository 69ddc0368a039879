import type { KeyVersionUse } from "@quorumfs/connectors";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { kmsFlags } from "@quorumfs/service/flags";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { printable } from "../output/wording.js";

const rewrap = command({
  names: ["rewrap"],
  operands: "[buckets..]",
  shape: "[NAME...]",
  completes: ["bucket"],
  describe: "Wrap the data keys of all objects with the current versions of their named keys",
  details:
    "It takes all buckets, or those that you name, with older versions and open uploads. No content is encrypted\n" +
    "again. Give it the keys that all gateways already have. It is safe to stop and to repeat, and fails while\n" +
    "anything still needs an old version of a key.",
  options: {
    ...kmsFlags,
    "dry-run": { type: "boolean", default: false, describe: "Only count what needs each version of a key" },
  },
  examples: [["$0 kms rewrap --kms-key-file /etc/quorumfs/kms.keys", "After a new version has become the current one"]],
  async run({ operands: buckets, values }, context) {
    const { printer, config } = context;
    const { openNamedKeys } = await import("../adapters/named-keys.js");
    const { rewrapObjects } = await import("@quorumfs/connectors");
    const kms = await openNamedKeys(values, context);
    if (!kms) throw invalidArgument("name the gateways' keys with --kms-key-file or --kms-vault");
    const [cluster, call, dryRun] = [await context.cluster(), operationOptions(context), values["dry-run"]];
    // Anybody else may not see all buckets and uploads, and would be told that a key is no longer needed.
    await cluster.keys.list(call);
    const progress = { listed: 0, rewrapped: 0, failed: 0 };
    const endProgress = printer.progress(() => `${progress.listed} listed, ${progress.rewrapped} rewrapped`);
    const onFailure = (error: QuorumError) => printer.problem(error);
    const work = { cluster, kms, buckets, dryRun, parallel: config.parallel, call, progress, onFailure };
    const keys = await rewrapObjects(work).finally(() => {
      endProgress();
      kms.close();
    });
    const { rewrapped, failed } = progress;
    const left = keys.reduce((sum, { isCurrent, neededBy }) => sum + (isCurrent ? 0 : neededBy), 0);
    const verdict =
      left > 0
        ? `${left} left that need an old or unknown key`
        : failed > 0
          ? `${failed} failed, which may need an old key`
          : `nothing in ${buckets.join(", ") || "the cluster"} needs an old key any more, but earlier backups and replicas may`;
    const lines = [...(keys.length > 0 ? [keyTable(keys)] : []), `${rewrapped} rewrapped; ${verdict}`];
    await printer.one({ rewrapped, failed, left, keys }, lines.join("\n"));
    if (left + failed === 0 || dryRun) return;
    const message =
      "keep the old keys; check that all gateways have the same keys as this command and that no snapshot is older than the rewrap, and run it again";
    throw new QuorumError({ code: "precondition_failed", message });
  },
});

function keyTable(keys: readonly KeyVersionUse[]): string {
  return tableText(
    ["KEY", "VERSION", "CURRENT", "NEEDED BY", "ALSO OPENS"],
    keys.map((use) => [use.key, printable(use.version), use.isCurrent ? "yes" : "no", use.neededBy, use.alsoOpens]),
  );
}

export const kms = group({ name: "kms", describe: "Rotate the named keys of SSE-KMS and SSE-S3", commands: [rewrap] });
