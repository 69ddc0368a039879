/** `restore` and `undelete`. Both only add versions, so they can be undone, and repeating them changes nothing. */
import { isDeepStrictEqual } from "node:util";
import type { VersionInfo } from "@quorumfs/client";
import { countText, invalidArgument, QuorumError, refused } from "@quorumfs/core";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { literalOption } from "../options/shared-options.js";
import { versionChoiceOf, versionOptions } from "../options/version-options.js";
import { printable, shellQuote, timeText } from "../output/wording.js";
import { dryRunOption } from "../transfer/dry-run.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { type Selection, selectRemote, splitRemote } from "../transfer/remote-files.js";
import { createdBy, findHistories, noVersionAtThatTime } from "../transfer/remote-versions.js";

const sharedOptions = {
  recursive: { alias: "r", type: "boolean", default: false, describe: "Everything under the path" },
  ...filterOptions,
  ...dryRunOption,
  ...literalOption,
} as const;

interface Step {
  readonly latest: VersionInfo;
  /** The version to bring back. Undefined means that the file is to be deleted. */
  readonly source: VersionInfo | undefined;
}

export const restore = command({
  names: ["restore"],
  operands: "<remote>",
  shape: "BUCKET/PATH --version-id ID | --as-of TIME",
  describe: "Make an older version of a file, or of many, the current one",
  details: "It adds a new version with the same content and attributes. Files that have not changed are left alone.",
  options: {
    ...versionOptions,
    delete: { type: "boolean", default: false, describe: "With --as-of: delete the files that did not exist then" },
    ...sharedOptions,
  },
  canBeSilent: true,
  examples: [
    ["$0 restore docs/a.txt --version-id 41", "Go back to one version"],
    ["$0 restore -r docs/site --as-of 2h --delete --dry-run", "Show what it takes to undo the last two hours"],
  ],
  async run({ operands: [remote = ""], values }, context) {
    const { versionId, asOfMs } = versionChoiceOf(context, values);
    if (versionId === undefined && asOfMs === undefined) throw invalidArgument("give --version-id or --as-of");
    const selection = selectRemote(remote, { ...values, filter: await filterOf(context, values) });
    if (versionId !== undefined && (selection.isMany || values.delete)) {
      throw invalidArgument("--version-id works with a single file only, and without --delete");
    }
    await requireVersioning(context, selection, { mustBeOn: values.delete, namesOtherWays: true });
    const matches =
      asOfMs === undefined ? (version: VersionInfo) => version.versionId === versionId : createdBy(asOfMs);
    let [existedCount, newerCount] = [0, 0];
    async function* steps(): AsyncGenerator<Step> {
      for await (const { latest, match } of findHistories(context, selection, matches)) {
        const source = match?.isDeleteMarker ? undefined : match;
        if (source) existedCount += 1;
        // Skip a file that is already in the wanted state: the same content and attributes, or deleted.
        if (source ? isSame(source, latest) : latest.isDeleteMarker) continue;
        if (source || values.delete) yield { latest, source };
        else newerCount += 1;
      }
      if (existedCount > 0 || values.delete) return;
      if (versionId === undefined) throw noVersionAtThatTime(selection);
      throw new QuorumError({ code: "not_found", message: `${remote} has no version ${versionId} with content` });
    }
    await apply(context, steps(), { dryRun: values["dry-run"] });
    if (newerCount > 0)
      context.printer.note(`quorumfs: ${countText(newerCount, "file")} did not exist then; --delete deletes them`);
  },
});

export const undelete = command({
  names: ["undelete"],
  operands: "<remote>",
  shape: "BUCKET/PATH",
  describe: "Bring back the last version of deleted files, in a versioned bucket",
  details: "To bring them back from a snapshot, use quorumfs snapshot restore --only-deleted.",
  options: sharedOptions,
  canBeSilent: true,
  examples: [
    ["$0 undelete docs/a.txt", "Undo rm"],
    ["$0 undelete -r docs/site", "Every file that was ever deleted there; for a point in time, see restore"],
  ],
  async run({ operands: [remote = ""], values }, context) {
    const selection = selectRemote(remote, { ...values, filter: await filterOf(context, values) });
    async function* steps(): AsyncGenerator<Step> {
      for await (const { latest, match } of findHistories(context, selection, (version) => !version.isDeleteMarker)) {
        if (latest.isDeleteMarker && match) yield { latest, source: match };
        else if (selection.isMany) continue;
        else if (match) throw refused(`${remote} is not deleted`);
        else throw new QuorumError({ code: "not_found", message: `${remote} has no version to bring back` });
      }
    }
    async function* hintedSteps(): AsyncGenerator<Step> {
      try {
        yield* steps();
      } catch (thrown) {
        await rethrowWithHint(context, selection, thrown);
      }
    }
    await requireVersioning(context, selection, { mustBeOn: false }).catch((thrown: unknown) =>
      rethrowWithHint(context, selection, thrown),
    );
    await apply(context, hintedSteps(), { dryRun: values["dry-run"] });
  },
});

/** Points to the bucket's snapshots if it has no version to bring back. */
async function rethrowWithHint(context: Context, { name, glob }: Selection, thrown: unknown): Promise<never> {
  const { bucket, rest } = splitRemote(name);
  const { versioning, snapshots } = (await context.cluster()).buckets.known().find((one) => one.name === bucket) ?? {};
  const { code, message, details } = QuorumError.from(thrown);
  if (!snapshots?.length || code !== (versioning ? "not_found" : "precondition_failed")) throw thrown;
  const where = shellQuote(`${bucket}/${glob?.base ?? rest}`.replace(/\/$/, ""));
  const hint = `a snapshot may have it: see quorumfs snapshot list ${bucket}, then run quorumfs snapshot restore ${where} NAME --only-deleted`;
  throw new QuorumError({ code, message: `${message}; ${hint}`, details, cause: thrown });
}

/**
 * @param options.mustBeOn set if files will be deleted, because a delete can be permanent while versioning is suspended
 * @param options.namesOtherWays set if the error is to point to snapshots and backups
 */
async function requireVersioning(
  context: Context,
  selection: Selection,
  options: { mustBeOn: boolean; namesOtherWays?: true },
) {
  const { bucket } = splitRemote(selection.name);
  const { versioning } = await (await context.cluster()).buckets.info(bucket, operationOptions(context));
  if (options.mustBeOn ? versioning === "enabled" : versioning) return;
  const message = `versioning is ${versioning ?? "off"} in bucket ${bucket}; to keep versions from now on: quorumfs bucket set ${bucket} --versioning on`;
  const otherWays = `; a snapshot or a backup may have the earlier state: see quorumfs snapshot list ${bucket}, and quorumfs backup restore --help`;
  throw refused(options.namesOtherWays ? message + otherWays : message);
}

function isSame(source: VersionInfo, latest: VersionInfo): boolean {
  return source.etag === latest.etag && isDeepStrictEqual(source.attributes, latest.attributes);
}

interface Row {
  readonly name: string;
  readonly action: "restore" | "delete";
  readonly from: Pick<VersionInfo, "versionId" | "modifiedAt"> | undefined;
  /** The id of the new version or delete marker. */
  readonly versionId?: string | undefined;
  readonly dryRun?: true;
}

async function apply(context: Context, steps: AsyncIterable<Step>, { dryRun }: { dryRun: boolean }): Promise<void> {
  const cluster = await context.cluster();
  const rows = context.printer.rows({ line: lineOf });
  try {
    const doneCount = await forEachFile(context, steps, {
      act: async ({ latest: { name, version, isDeleteMarker }, source }) => {
        const from = source && { versionId: source.versionId, modifiedAt: source.modifiedAt };
        const row: Row = { name, action: source ? "restore" : "delete", from };
        if (dryRun) return rows.add({ ...row, dryRun });
        // If the file was written after it was listed, the condition fails and the file stays unchanged.
        const options = {
          ...operationOptions(context),
          ...(isDeleteMarker ? { ifAbsent: true } : { ifVersion: version }),
        };
        const { versionId } = source
          ? (await cluster.restore(name, { ...options, versionId: source.versionId })).file
          : await cluster.delete(name, options);
        await rows.add({ ...row, versionId });
      },
    });
    if (doneCount === 0 && !context.config.quiet) context.printer.note("quorumfs: nothing to restore");
  } finally {
    await rows.end();
  }
}

function lineOf({ name, action, from, dryRun }: Row): string {
  const origin = from ? `  from version ${from.versionId} of ${timeText(from.modifiedAt)}` : "";
  return `${dryRun ? `would ${action}` : `${action}d`}  ${printable(name)}${origin}`;
}
