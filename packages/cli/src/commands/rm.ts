import { invalidArgument, KeyedQueue, QuorumError } from "@quorumfs/core";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { explainOption, literalOption } from "../options/shared-options.js";
import { conditionOptions, conditionsOf, requireOneFile } from "../options/condition-options.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { bypassOption, versionIdOption } from "../options/version-options.js";
import { printable } from "../output/wording.js";
import { commonSettings } from "../settings.js";
import { confirmBuckets, confirmMany, confirmPatterns, manyFiles } from "../transfer/confirm-deletion.js";
import { checkTarget, dryRunOption } from "../transfer/dry-run.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { findEach, mayLackPath, selectRemote } from "../transfer/remote-files.js";
import { findAllVersions, versionsOf } from "../transfer/remote-versions.js";

// The default for --parallel. It is higher than for transfers, because deletions hold no content or open files and
// mostly wait. Beyond this, DataNodes begin to refuse some, and it is no faster.
const deletionsMax = 64;

export const rm = command({
  names: ["rm", "delete"],
  operands: "<remote..>",
  shape: "BUCKET/PATH...",
  describe: "Delete files",
  details: "In a versioned bucket, undelete brings them back. --version-id and --all-versions are final.",
  options: {
    recursive: { alias: "r", type: "boolean", default: false, describe: "Delete everything under the path" },
    force: { alias: "f", type: "boolean", default: false, describe: "Succeed if the file does not exist" },
    yes: {
      alias: "y",
      type: "boolean",
      default: false,
      describe: `Do not ask before deleting by a pattern, a whole bucket, or ${manyFiles} files or more`,
    },
    "version-id": { ...versionIdOption["version-id"], describe: "Purge this version or delete marker for good" },
    "all-versions": { type: "boolean", default: false, describe: "Purge all versions and delete markers for good" },
    ...bypassOption,
    parallel: { ...commonSettings.parallel, default: deletionsMax },
    ...filterOptions,
    ...dryRunOption,
    ...conditionOptions,
    ...explainOption,
    ...literalOption,
  },
  canBeSilent: true,
  examples: [
    ["$0 rm files/notes.txt", "Delete a file"],
    ["$0 rm -r files/www", "Delete a directory"],
    ["$0 rm 'files/logs/*.log' --yes", "Delete files that match a pattern"],
    ["$0 rm files/lock --if-version 7", "Delete the file only if it is at version 7"],
    ["$0 rm docs/a.txt --version-id 41", "Purge one version"],
  ],
  async run({ operands, values }, baseContext) {
    const { recursive, force, explain, literal } = values;
    const isDryRun = values["dry-run"];
    const isConfirmed = values.yes || isDryRun;
    const context = { ...baseContext, explain };
    const conditions = conditionsOf(values);
    const [first = "", ...others] = operands;
    const selectOptions = { recursive, literal, filter: await filterOf(context, values) };
    const singleSelection = others.length === 0 ? selectRemote(first, selectOptions) : undefined;
    const isMany = singleSelection?.isMany ?? true;
    requireOneFile({ conditions, isMany });
    const { "version-id": chosenId, "all-versions": allVersions, "bypass-governance": bypassGovernance } = values;
    if (chosenId !== undefined && (isMany || allVersions)) {
      throw invalidArgument("--version-id works with a single file only, and without --all-versions");
    }
    if (allVersions && Object.keys(conditions).length > 0) throw invalidArgument("--all-versions takes no condition");
    if (bypassGovernance && chosenId === undefined && !allVersions) {
      throw invalidArgument("--bypass-governance needs --version-id or --all-versions");
    }
    // The operands that name a whole bucket. They are confirmed here, so `confirmMany` does not ask again.
    const buckets = recursive ? operands.filter((operand) => !operand.includes("/") || mayLackPath(operand)) : [];
    const isFiltered = (values.include ?? values.exclude ?? values["ignore-file"]) !== undefined;
    if (!isConfirmed) await confirmBuckets(context, buckets, { isFiltered });
    const asksNoMore =
      isConfirmed || (await confirmPatterns(context, operands, { verb: "delete", literal })) || buckets.length > 0;
    const files = findEach(context, singleSelection ? [singleSelection] : operands, {
      ...selectOptions,
      ...(allVersions && { find: findAllVersions }),
    });
    const rows = context.printer.rows({ line: lineOf });
    const exists = async (name: string, versionId: string | undefined): Promise<boolean> => {
      const current = await checkTarget(context, name, conditions);
      if (versionId === undefined) return current !== undefined;
      for await (const version of versionsOf(context, name)) if (version.versionId === versionId) return true;
      return false;
    };
    // The versions of a file are purged one after another, so that its current version really goes last.
    const queue = new KeyedQueue();
    const deleteInOrder = (name: string, versionId: string | undefined) =>
      queue.run(name, async () => {
        const cluster = await context.cluster();
        const purge = versionId === undefined ? {} : { versionId, bypassGovernance };
        return cluster.delete(name, { ...operationOptions(context), ...conditions, ...purge });
      });
    try {
      await forEachFile(context, asksNoMore ? files : confirmMany(context, files), {
        act: async (file) => {
          if (file instanceof QuorumError) {
            if (force && isNotFound(file)) return;
            throw file;
          }
          const { name, versionId = chosenId } = file;
          const purged = versionId === undefined ? {} : { purged: versionId };
          const wasListed = file.size !== undefined;
          try {
            if (isDryRun) {
              const isPresent = wasListed || (await exists(name, versionId));
              if (!isPresent) throw new QuorumError({ code: "not_found", message: `${name} does not exist` });
              return await rows.add({ name, ...purged, dryRun: true });
            }
            const result = await deleteInOrder(name, versionId);
            context.printer.trace(result.trace);
            await rows.add({ name, ...purged, ...result });
          } catch (thrown) {
            // Another client may have deleted the file since it was listed.
            if (!(isNotFound(thrown) && (force || wasListed))) throw thrown;
          }
        },
      });
    } finally {
      await rows.end();
    }
  },
});

function lineOf({ name, version, purged }: { name: string; version?: number; purged?: string; dryRun?: true }): string {
  const printableName = printable(name);
  // Only the rows of a dry run have no version.
  if (version === undefined)
    return purged ? `would purge  ${printableName}  version ${purged}` : `would delete  ${printableName}`;
  return purged ? `${printableName}: version ${purged} purged` : `${printableName} deleted, version ${version}`;
}

function isNotFound(thrown: unknown): boolean {
  return thrown instanceof QuorumError && thrown.code === "not_found";
}
