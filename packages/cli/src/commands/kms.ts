import type { KeyRecord } from "@quorumfs/client/keys";
import type { KeyVersionUse } from "@quorumfs/connectors";
import { invalidArgument, type KeyVersion, keyVersionText, QuorumError } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { kmsFlags } from "@quorumfs/service/flags";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { type Context, operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { printable } from "../output/wording.js";

const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show the versions of named keys, what needs them, and which gateways hold them",
  details: "It lists all objects, with older versions, open uploads and snapshots. Keep what is current or needed.",
  options: {},
  examples: [["$0 kms status", "Before you remove a key"]],
  async run(_arguments, context) {
    const { printer } = context;
    const { keyStatus } = await import("@quorumfs/connectors");
    const record = await openRecord(context);
    let listed = 0;
    const endProgress = printer.progress(() => `${listed} listed`);
    const { keys, unknown } = await keyStatus(record, () => (listed += 1)).finally(endProgress);
    const rows = keys.map(({ key, version, state, neededBy, inSnapshots, heldBy, lackedBy }) => [
      ...[key, version, state].map((text) => printable(text)),
      neededBy,
      inSnapshots,
      ...[heldBy, lackedBy].map((addresses) => addresses.join(", ") || "-"),
    ]);
    const titles = ["KEY", "VERSION", "STATE", "NEEDED BY", "IN SNAPSHOTS", "HELD BY", "MISSING AT"];
    const lines = [
      keys.length > 0 ? tableText(titles, rows) : "no object needs a named key",
      ...unknown.map((address) => `the gateway at ${address} is down, or does not report its keys`),
    ];
    await printer.one({ keys, unknownGateways: unknown }, lines.join("\n"));
  },
});

const keep = command({
  names: ["keep"],
  operands: "<key> <kept>",
  shape: "KEY VERSION",
  describe: "Accept objects again under a version of a named key that a rewrap has called unneeded",
  details: "Give the gateways that version again, and keep it until another rewrap calls it unneeded.",
  options: {},
  examples: [["$0 kms keep main 3f9a1c0b77de", "Before objects come back from an earlier replica"]],
  async run({ operands: [key = "", version = ""] }, context) {
    const { keepKey } = await import("@quorumfs/connectors");
    await keepKey(await openRecord(context), { key, version });
    await context.printer.one(
      { key, version },
      `${keyVersionText({ key, version })} is needed; all gateways must hold it`,
    );
  },
});

const forget = command({
  names: ["forget"],
  operands: "<key> <lost>",
  shape: "KEY VERSION",
  describe: "Declare a version of a named key lost, so that another can take its place",
  details: "Its objects stay, and can be read again if it turns up.",
  options: { yes: { type: "boolean", default: false, describe: "Do not ask for confirmation" } },
  examples: [["$0 kms forget main 3f9a1c0b77de", "With the version that doctor names"]],
  async run({ operands: [key = "", version = ""], values }, context) {
    const { forgetKey } = await import("@quorumfs/connectors");
    const [record, name] = [await openRecord(context), keyVersionText({ key, version })];
    if (!values.yes) await confirm(context, `Give up the objects that need ${name}?`, { effect: "gives up objects" });
    await forgetKey(record, { key, version });
    await context.printer.one({ key, version, state: "lost" }, `${name} is recorded as lost`);
  },
});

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
  examples: [["$0 kms rewrap --kms-key-file /etc/quorumfs/kms.keys", "Once all gateways have the new version"]],
  async run({ operands: buckets, values }, context) {
    const { printer, config } = context;
    const { openNamedKeys } = await import("../adapters/named-keys.js");
    const { rewrapObjects } = await import("@quorumfs/connectors");
    const kms = await openNamedKeys(values, context);
    if (!kms) throw invalidArgument("name the gateways' keys with --kms-key-file or --kms-vault");
    const [record, call, dryRun] = [await openRecord(context), operationOptions(context), values["dry-run"]];
    const progress = { listed: 0, rewrapped: 0, failed: 0 };
    const endProgress = printer.progress(() => `${progress.listed} listed, ${progress.rewrapped} rewrapped`);
    const onFailure = (error: QuorumError) => printer.problem(error);
    const work = { record, kms, buckets, dryRun, parallel: config.parallel, call, progress, onFailure };
    const given = (await kms.versions?.()) ?? [];
    const { left, keys, unneeded, needed, unused } = await rewrapObjects({ ...work, random: systemRandom() }).finally(
      () => {
        endProgress();
        kms.close();
      },
    );
    const { rewrapped, failed } = progress;
    const verdict = (): string => {
      if (left > 0) return `${left} left that need an old or unknown key`;
      if (failed > 0) return `${failed} failed, which may need an old key`;
      if (dryRun || buckets.length > 0)
        return `nothing in ${buckets.join(", ") || "the cluster"} needs an old key now; keep it until a rewrap of all buckets calls it unneeded`;
      if (unused.length > 0) return "remove no version that is to be kept";
      return "nothing in the cluster needs an old key any more, but earlier backups and replicas may";
    };
    const lines = [
      ...(keys.length > 0 ? [keyTable(keys)] : []),
      ...unneeded.map((one) => `${placedText(one, given)} is unneeded`),
      ...needed.map((one) => `keep ${placedText(one, given)}`),
      ...unused.map(
        (one) => `${placedText(one, given)} is unused; to rotate to it, put its line first, and repeat this`,
      ),
      `${rewrapped} rewrapped; ${verdict()}`,
    ];
    await printer.one({ rewrapped, failed, left, keys, unneeded }, lines.join("\n"));
    if (left + failed === 0 || dryRun) return;
    const message =
      "keep the old keys; check that all gateways have the same keys as this command and that no snapshot is older than the rewrap, and run it again";
    throw new QuorumError({ code: "precondition_failed", message });
  },
});

const endAutoEncryption = command({
  names: ["end-auto-encryption"],
  operands: "",
  shape: "",
  describe: "Turn auto-encryption off, which the cluster remembers once a server has had --kms-auto-encryption",
  details: "First restart all servers without that flag. Stored files stay encrypted, and still need their keys.",
  options: {},
  examples: [["$0 kms end-auto-encryption", "New files in buckets without a default are then plain text"]],
  async run(_arguments, context) {
    const { buckets } = await context.cluster();
    await buckets.endAutoEncryption(operationOptions(context));
    await context.printer.one({ autoEncryption: false }, "auto-encryption is off");
  },
});

async function openRecord(context: Context): Promise<KeyRecord> {
  const { KeyRecord } = await import("@quorumfs/client/keys");
  const [cluster, call] = [await context.cluster(), operationOptions(context)];
  // Only operators may. Anybody else may not see all buckets and uploads, and would be told that a key is not needed.
  await cluster.keys.list(call);
  return new KeyRecord({ cluster, call, clock: context.clock });
}

/** A file of keys does not show their fingerprints. */
function placedText(one: KeyVersion, given: readonly KeyVersion[]): string {
  const index = given.findIndex(({ key, version }) => key === one.key && version === one.version);
  return keyVersionText(one) + (index < 0 ? "" : ` (number ${index + 1} of the given keys)`);
}

function keyTable(keys: readonly KeyVersionUse[]): string {
  return tableText(
    ["KEY", "VERSION", "CURRENT", "NEEDED BY", "ALSO OPENS"],
    keys.map((use) => [use.key, printable(use.version), use.isCurrent ? "yes" : "no", use.neededBy, use.alsoOpens]),
  );
}

export const kms = group({
  name: "kms",
  describe: "Check and rotate the named keys of SSE-KMS and SSE-S3",
  commands: [status, rewrap, keep, forget, endAutoEncryption],
});
