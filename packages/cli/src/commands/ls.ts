import type { ListEntry, VersionEntry } from "@quorumfs/client";
import { withPlaintextSize } from "@quorumfs/core";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { allOption, literalOption } from "../options/shared-options.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { listingLine, printable, versionLine } from "../output/wording.js";
import type { PathFilter } from "../transfer/path-filter.js";
import {
  directoryOf,
  filesUnder,
  listable,
  noFilesFound,
  pastGaps,
  type SelectOptions,
  selectRemote,
  splitRemote,
} from "../transfer/remote-files.js";
import type { RemoteGlob } from "../transfer/remote-glob.js";
import { versionsOf, versionsUnder } from "../transfer/remote-versions.js";
import { fileNamed } from "../transfer/search-remote.js";

export const ls = command({
  names: ["ls", "list"],
  operands: "[remote..]",
  shape: "[BUCKET[/PATH]...]",
  describe: "List files; without a path, buckets",
  options: {
    recursive: { alias: "r", type: "boolean", default: false, describe: "List directories and everything in them" },
    versions: { type: "boolean", default: false, describe: "Also list older versions and deleted files, newest first" },
    ...filterOptions,
    ...literalOption,
    ...allOption,
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 ls", "List the buckets"],
    ["$0 ls files", "List a bucket"],
    ["$0 ls -r files/www", "List everything under a path"],
    ["$0 ls docs/a.txt --versions", "List the history of a file"],
    ["$0 ls 'files/logs/*.log'", "List files that match a pattern"],
    ["$0 ls -r files -o jsonl | jq -r .name", "Names only, in a script"],
  ],
  async run({ operands, values }, context) {
    const { recursive, literal, all, versions } = values;
    if (operands.length === 0) return (await import("./bucket.js")).listBuckets(context, { internal: all });
    const filter = await filterOf(context, values);
    const rows = context.printer.rows<Entry>({ line: lineOf });
    try {
      for (const operand of operands) {
        for await (const entry of entriesOf({ context, operand, recursive, literal, filter, versions }))
          await rows.add(entry.kind === "prefix" ? entry : withPlaintextSize(entry));
      }
    } finally {
      await rows.end();
    }
  },
});

type Entry = ListEntry | VersionEntry;

interface Query extends SelectOptions {
  readonly context: Context;
  readonly operand: string;
  readonly filter: PathFilter;
  readonly versions: boolean;
}

async function* entriesOf(query: Query): AsyncGenerator<Entry> {
  const { name, glob } = selectRemote(query.operand, query);
  const { bucket, rest } = splitRemote(name);
  const base = glob?.base ?? directoryOf(rest);
  // An empty bucket is not an error, but a path or a pattern that matches nothing is.
  let hasEntries = rest === "";
  for await (const entry of glob ? entriesMatching(query, bucket, glob) : entriesUnder(query, bucket, rest)) {
    hasEntries = true;
    const { kind, path } = entry;
    const relative = path.slice(path.startsWith(base) ? base.length : path.lastIndexOf("/") + 1);
    if (kind === "prefix" ? query.filter.enters(relative) : query.filter.accepts(relative)) yield entry;
  }
  if (!hasEntries) throw noFilesFound(query.operand, glob !== undefined);
}

async function* entriesMatching({ context, versions }: Query, bucket: string, glob: RemoteGlob): AsyncGenerator<Entry> {
  if (versions) {
    for await (const entry of pastGaps(bucket, (gaps) =>
      versionsUnder(context, bucket, { prefix: glob.prefix, ...gaps }),
    )) {
      if (glob.matches(entry.path)) yield entry;
    }
    return;
  }
  for await (const file of filesUnder(context, bucket, glob.prefix)) {
    if (glob.matches(file.path)) yield { kind: "file", ...file };
  }
}

/** A path can be both a file and a directory, since directories are only common prefixes. */
async function* entriesUnder(query: Query, bucket: string, path: string): AsyncGenerator<Entry> {
  const { context, recursive } = query;
  const cluster = await context.cluster();
  const options = operationOptions(context);
  const mayBeFile = path !== "" && !path.endsWith("/");
  const listOptions = { prefix: directoryOf(path), ...(!recursive && { delimiter: "/" }) };
  if (query.versions) {
    const name = `${bucket}/${path}`;
    if (mayBeFile && (await listable(context, name)) === name) yield* versionsOf(context, name);
    yield* pastGaps(bucket, (gaps) => versionsUnder(context, bucket, { ...listOptions, ...gaps }));
    return;
  }
  if (mayBeFile) {
    const file = await fileNamed(context, bucket, path);
    if (file) yield { kind: "file", ...file };
  }
  yield* pastGaps(bucket, (gaps) => cluster.list(bucket, { ...options, ...listOptions, ...gaps }));
}

function lineOf(entry: Entry): string {
  // Leave the columns for size, time and version blank.
  if (entry.kind === "prefix") return `${"".padStart(54)}${printable(entry.name)}`;
  return entry.kind === "version" ? versionLine(entry) : listingLine(entry);
}
