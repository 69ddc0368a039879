import { formatBytes } from "@quorumfs/core";
import { command } from "../command.js";
import { linksOption } from "../transfer/local-file.js";
import { mirror, type MirrorAction } from "../sync/mirror.js";
import { checkSides, localRootOf, sideOf, requireFiles } from "../sync/side.js";
import { confirmSides } from "../transfer/confirm-deletion.js";
import { dryRunOption } from "../transfer/dry-run.js";
import { printable } from "../output/wording.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { preserveOption } from "../transfer/file-metadata.js";
import { copyLossOptions, judgementOf } from "../transfer/judgement.js";

const details = `SRC and DST are each BUCKET or BUCKET/PREFIX, or one of them is a local directory that starts with ./, ../ or /.
Files are compared by size and SHA-256, never by time; between buckets, also by metadata, tags, ACL and encryption.
Identical ones are skipped. Tags and a narrower ACL that were set in DST stay until the content changes.
Files that only DST has are kept, unless --delete is given. Deletions come last, and
only if nothing failed before. A file in DST that somebody else changes in the meantime is left alone and reported.
After an interruption, run the same command again to continue.`;

export const sync = command({
  names: ["sync"],
  operands: "<source> <target>",
  shape: "SRC DST",
  describe: "Copy new and changed files between directories and buckets",
  details,
  options: {
    delete: { type: "boolean", default: false, describe: "Delete files in DST that are not in SRC" },
    yes: {
      alias: "y",
      type: "boolean",
      default: false,
      describe: "Do not ask before --delete with BUCKET/ or ./, which an unset variable may have left",
    },
    ...dryRunOption,
    "allow-empty": {
      type: "boolean",
      default: false,
      describe: "Let --delete empty DST if SRC has no files; an error by default, because a disk may not be mounted",
    },
    links: linksOption,
    ...filterOptions,
    ...preserveOption,
    ...copyLossOptions,
    "allow-loss": {
      ...copyLossOptions["allow-loss"],
      describe: "Succeed although a copy lacks these, with commas: metadata, acl; with --allow-exposure also tags",
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 sync ./site files/www", "Upload new and changed files"],
    ["$0 sync ./site files/www --delete --dry-run", "See what making an exact copy would do"],
    ["$0 sync files/www ./mirror --delete", "Make a directory an exact copy"],
    ["$0 sync files/www backups/www", "Copy between buckets"],
  ],
  async run({ operands: [from = "", to = ""], values }, context) {
    const judgement = judgementOf(context, values);
    const [source, target] = [await sideOf(from), await sideOf(to)];
    await checkSides({ source, target });
    const canBeEmpty = values["allow-empty"];
    if (!canBeEmpty) await requireFiles(context, source);
    const isDryRun = values["dry-run"];
    if (values.delete && !values.yes && !isDryRun) await confirmSides(context, { from, to });
    const filter = await filterOf(context, values, await localRootOf({ source, target }));
    const summary = new Summary(isDryRun);
    const rows = context.printer.rows<MirrorAction>({ line: (action) => lineOf(action, isDryRun), under: "actions" });
    try {
      await mirror(context, {
        source,
        target,
        deletesExtras: values.delete,
        canBeEmpty,
        isDryRun,
        links: values.links,
        filter,
        preserve: values.preserve ?? true,
        judgement,
        onAction: async (action) => {
          summary.add(action);
          if (action.action === "skip") context.printer.detail(`unchanged ${action.to}`);
          // Omit metadata updates from JSON, because programs treat every action as a change of content.
          else if (action.action !== "update" || context.printer.format === "table") await rows.add(action);
        },
      });
    } finally {
      await rows.end({ value: { summary: summary.value }, text: summary.text });
    }
  },
});

class Summary {
  readonly #isDryRun: boolean;
  readonly #counts = { upload: 0, download: 0, copy: 0, delete: 0, skip: 0 };
  #bytes = 0;
  /** Skipped files that got a new mode or time. */
  #updatedCount = 0;

  constructor(isDryRun: boolean) {
    this.#isDryRun = isDryRun;
  }

  add({ action, bytes }: MirrorAction): void {
    this.#counts[action === "update" ? "skip" : action] += 1;
    if (action === "update") this.#updatedCount += 1;
    else if (action !== "skip" && action !== "delete") this.#bytes += bytes;
  }

  get value(): object {
    return {
      ...this.#counts,
      ...(this.#updatedCount > 0 && { update: this.#updatedCount }),
      bytes: this.#bytes,
      dryRun: this.#isDryRun,
    };
  }

  get text(): string {
    const { upload, download, copy, delete: deleted, skip } = this.#counts;
    const counts = [
      ...(upload > 0 ? [`upload ${upload}`] : []),
      ...(download > 0 ? [`download ${download}`] : []),
      ...(copy > 0 ? [`copy ${copy}`] : []),
      `delete ${deleted}`,
      `skip ${skip}${this.#updatedCount > 0 ? ` (${this.#updatedCount} with a new mode or time)` : ""}`,
    ];
    return `${counts.join(", ")}: ${formatBytes(this.#bytes)}${this.#isDryRun ? " (nothing was changed)" : ""}`;
  }
}

function lineOf({ action, from, to, bytes }: MirrorAction, isDryRun: boolean): string {
  const what =
    from === undefined || action === "update"
      ? printable(to)
      : `${printable(from)} -> ${printable(to)}  ${formatBytes(bytes)}`;
  return `${isDryRun ? "would " : ""}${action}  ${what}`;
}
