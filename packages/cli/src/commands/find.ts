import type { FileInfo } from "@quorumfs/client";
import { type Clock, invalidArgument, parseBytes, withPlaintextSize } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { InferredOptionTypes } from "yargs";
import { command } from "../command.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { literalOption } from "../options/shared-options.js";
import { parseCutOff } from "../options/moment.js";
import { listingLine, printable } from "../output/wording.js";
import { nameMatcher } from "../transfer/path-filter.js";
import { searchRemote, searchRoots } from "../transfer/search-remote.js";

const text = { type: "string", requiresArg: true } as const;

const criteria = {
  name: { ...text, describe: "The last segment of the path matches this pattern" },
  iname: { ...text, describe: "The same, ignoring case" },
  "min-size": { ...text, describe: "At least this large: 100MiB" },
  "max-size": { ...text, describe: "At most this large" },
  "newer-than": { ...text, describe: "Written to the cluster since then: 2h, 7d or 2026-11-20T16:00:00Z" },
  "older-than": { ...text, describe: "Last written to the cluster before then" },
} satisfies Settings;

export const find = command({
  names: ["find"],
  operands: "[remote..]",
  shape: "[BUCKET[/PATH]...]",
  describe: "Find files by name, size and age; without a path, in all buckets",
  options: {
    ...criteria,
    long: { alias: "l", type: "boolean", default: false, describe: "Show size, time and version, as ls does" },
    print0: { type: "boolean", default: false, describe: "Print exact names that end with NUL, for xargs -0" },
    ...filterOptions,
    ...literalOption,
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 find files --name '*.log' --older-than 30d", "Old logs"],
    ["$0 find --min-size 1GiB -l", "Large files in all buckets"],
    ["$0 find files --max-size 0 --print0 | xargs -0r $0 rm --literal", "Delete empty files"],
  ],
  async run({ operands, values }, context) {
    const { printer, terminal, clock } = context;
    const { long, print0, literal } = values;
    if (print0 && (long || printer.format !== "table"))
      throw invalidArgument("--print0 cannot be used with --long or --output");
    const matches = predicateOf(values, clock);
    const filter = await filterOf(context, values);
    const rows = printer.rows<FileInfo>({ line: long ? listingLine : ({ name }) => printable(name) });
    try {
      for (const root of await searchRoots(context, operands)) {
        for await (const found of searchRemote(context, root, { literal, filter })) {
          const file = withPlaintextSize(found.file);
          if (matches(file)) await (print0 ? terminal.write(`${file.name}\0`) : rows.add(file));
        }
      }
    } finally {
      await rows.end();
    }
  },
});

function predicateOf(values: InferredOptionTypes<typeof criteria>, clock: Clock): (file: FileInfo) => boolean {
  const { name, iname, "min-size": min, "max-size": max, "newer-than": newer, "older-than": older } = values;
  if ([name, iname].some((pattern) => pattern?.includes("/"))) {
    throw invalidArgument("a name has no slashes; to match whole paths, use --include");
  }
  const hasName = name === undefined ? () => true : nameMatcher(name);
  const hasLowerName = iname === undefined ? () => true : nameMatcher(iname.toLowerCase());
  const bytesMin = min === undefined ? 0 : parseBytes(min);
  const bytesMax = max === undefined ? Infinity : parseBytes(max);
  const sinceMs = newer === undefined ? -Infinity : parseCutOff("newer-than", newer, clock);
  const untilMs = older === undefined ? Infinity : parseCutOff("older-than", older, clock);
  return ({ path, size, modifiedAt }) => {
    const atMs = modifiedAt.getTime();
    if (size < bytesMin || size > bytesMax || atMs < sinceMs || atMs >= untilMs) return false;
    return hasName(path) && hasLowerName(path.toLowerCase());
  };
}
