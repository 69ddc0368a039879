import type { ListEntry } from "@quorumfs/client";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { allOption, literalOption } from "../options/shared-options.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { listingLine, printable } from "../output/wording.js";
import type { PathFilter } from "../transfer/path-filter.js";
import {
  directoryOf,
  filesUnder,
  nothingThere,
  type SelectOptions,
  selectRemote,
  splitRemote,
} from "../transfer/remote-files.js";
import type { RemoteGlob } from "../transfer/remote-glob.js";
import { fileNamed } from "../transfer/search-remote.js";
import { listBuckets } from "./bucket.js";

export const ls = command({
  names: ["ls", "list"],
  operands: "[remote..]",
  shape: "[BUCKET[/PATH]...]",
  describe: "List files; without a path, buckets",
  options: {
    recursive: { alias: "r", type: "boolean", default: false, describe: "List directories and everything in them" },
    ...filterOptions,
    ...literalOption,
    ...allOption,
  },
  endsWithReader: true,
  examples: [
    ["$0 ls", "List the buckets"],
    ["$0 ls files", "List a bucket"],
    ["$0 ls -r files/www", "List everything under a path"],
    ["$0 ls 'files/logs/*.log'", "List files that match a pattern"],
    ["$0 ls -r files -o jsonl | jq -r .name", "Names only, in a script"],
  ],
  async run({ operands, values }, context) {
    const { recursive, literal, all } = values;
    if (operands.length === 0) return listBuckets(context, { internal: all });
    const filter = await filterOf(context, values);
    const rows = context.printer.rows<ListEntry>({ line: lineOf });
    try {
      for (const operand of operands) {
        for await (const entry of entriesOf({ context, operand, recursive, literal, filter })) await rows.add(entry);
      }
    } finally {
      await rows.end();
    }
  },
});

interface Query extends SelectOptions {
  readonly context: Context;
  readonly operand: string;
  readonly filter: PathFilter;
}

async function* entriesOf(query: Query): AsyncGenerator<ListEntry> {
  const { name, glob } = await selectRemote(query.context, query.operand, query);
  const { bucket, rest } = splitRemote(name);
  const base = glob?.base ?? directoryOf(rest);
  let found = rest === "";
  for await (const entry of glob ? matching(query, bucket, glob) : within(query, bucket, rest)) {
    found = true;
    const { kind, path } = entry;
    const relative = path.slice(path.startsWith(base) ? base.length : path.lastIndexOf("/") + 1);
    if (kind === "prefix" ? query.filter.enters(relative) : query.filter.accepts(relative)) yield entry;
  }
  if (!found) throw nothingThere(query.operand, glob !== undefined);
}

async function* matching({ context }: Query, bucket: string, glob: RemoteGlob): AsyncGenerator<ListEntry> {
  for await (const file of filesUnder(context, bucket, glob.prefix)) {
    if (glob.matches(file.path)) yield { kind: "file", ...file };
  }
}

/** A path can be both a file and a directory, since directories are only common prefixes. */
async function* within(query: Query, bucket: string, path: string): AsyncGenerator<ListEntry> {
  const { context, recursive } = query;
  const cluster = await context.cluster();
  const options = operationOptions(context);
  if (path !== "" && !path.endsWith("/")) {
    const file = await fileNamed(context, bucket, path);
    if (file) yield { kind: "file", ...file };
  }
  const delimiter = recursive ? {} : { delimiter: "/" };
  yield* cluster.list(bucket, { ...options, ...delimiter, prefix: directoryOf(path) });
}

function lineOf(entry: ListEntry): string {
  if (entry.kind === "prefix") return `${"".padStart(54)}${printable(entry.name)}`;
  return listingLine(entry);
}
