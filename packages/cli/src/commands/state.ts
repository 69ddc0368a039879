import type { FileState, StateOptions, StateQuery, StateSummary } from "@quorumfs/client";
import { countText, formatBytes, invalidArgument, nameNodes, parseBytes } from "@quorumfs/core";
import { command } from "../command.js";
import type { Context } from "../context.js";
import { allOption } from "../options/shared-options.js";
import { splitRemote } from "../transfer/remote-files.js";
import { type KnownNodes, nodeName } from "../output/node-name.js";
import { nodesText, printable, shellQuote } from "../output/wording.js";

export const state = command({
  names: ["state"],
  operands: "[remote]",
  shape: "[BUCKET[/PREFIX]] [FLAGS]",
  describe: "Show the totals, then every file with its version and which DataNodes hold it",
  details:
    "Asks the DataNodes now, and sorts by bucket and path. A file is under-replicated while fewer than N of the DataNodes\n" +
    "that the layout assigns to it have its newest version. DataNodes that do not answer are listed.",
  options: {
    bucket: { type: "string", describe: "Only this bucket", requiresArg: true },
    prefix: { type: "string", describe: "Only paths that start with this", requiresArg: true },
    "min-size": { type: "string", describe: "Only files of this size or larger: 4096, 1MiB", requiresArg: true },
    "max-size": { type: "string", describe: "Only files of this size or smaller", requiresArg: true },
    node: { type: "number", describe: "Only files that this DataNode has a copy of", requiresArg: true },
    "assigned-to": {
      type: "number",
      describe: "Only files that this DataNode has or should have, whether it is up or not",
      requiresArg: true,
    },
    "under-replicated": {
      type: "boolean",
      default: false,
      describe: "Only files with fewer copies than they should have",
    },
    ...allOption,
    totals: { type: "boolean", default: false, describe: "Show only the totals" },
    limit: { type: "number", describe: "At most this many files", requiresArg: true },
    after: {
      type: "string",
      describe: "Only files after this one (BUCKET/PATH), to get the next page",
      requiresArg: true,
    },
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 state", "The whole file system"],
    ["$0 state --totals", "How much is stored, and whether every file has all its copies"],
    ["$0 state --under-replicated", "Files that lack copies"],
    ["$0 state --node 2 --min-size 1GiB", "Large files on DataNode 2"],
    ["$0 state files/www/ --limit 100 -o jsonl", "One page of the files under a prefix, in a script"],
  ],
  async run({ operands: [target], values }, context) {
    const cluster = await context.cluster();
    const filter = filterOf(target, values);
    const { limit, after } = values;
    const startAfter = after === undefined ? {} : { after };
    const totalsQuery = cluster.state({ ...filter, ...startAfter, totalsOnly: true, signal: context.signal });
    const totals = await withProgress(context, totalsQuery, () => totalsQuery.totals());
    const known = cluster.layout.knownNodes();
    const text = totalsText(totals, known);
    if (values.totals) return await context.printer.one({ totals }, text);

    const query = cluster.state({
      ...filter,
      ...startAfter,
      ...(limit === undefined ? {} : { limit }),
      signal: context.signal,
    });
    const rows = context.printer.rows<FileState>({
      line: (file) => lineOf(file, known),
      under: "files",
      first: { value: { totals }, text: `${text}\n` },
    });
    // Show the totals while the first rows are still being fetched.
    await context.printer.flush();
    for await (const file of query) await rows.add(file);
    const { summary, next } = query;
    await rows.end(summary && { value: { summary, ...(next === undefined ? {} : { next }) }, text: endText(next) });
  },
});

interface Flags {
  readonly bucket: string | undefined;
  readonly prefix: string | undefined;
  readonly "min-size": string | undefined;
  readonly "max-size": string | undefined;
  readonly node: number | undefined;
  readonly "assigned-to": number | undefined;
  readonly "under-replicated": boolean;
  readonly all: boolean;
}

function filterOf(target: string | undefined, flags: Flags): StateOptions {
  if (target !== undefined && (flags.bucket !== undefined || flags.prefix !== undefined)) {
    const message = `give either ${target} or --bucket and --prefix`;
    throw invalidArgument(message);
  }
  const { bucket, rest } = target === undefined ? { bucket: flags.bucket, rest: undefined } : splitRemote(target);
  const prefix = rest ?? flags.prefix;
  const { node, "min-size": min, "max-size": max, "assigned-to": assignedTo } = flags;
  return {
    ...(bucket === undefined ? {} : { bucket }),
    ...(prefix === undefined ? {} : { prefix }),
    ...(min === undefined ? {} : { sizeMin: parseBytes(min) }),
    ...(max === undefined ? {} : { sizeMax: parseBytes(max) }),
    ...(node === undefined ? {} : { node }),
    ...(assignedTo === undefined ? {} : { assignedTo }),
    ...(flags["under-replicated"] ? { health: "under_replicated" } : {}),
    ...(flags.all ? { internal: true } : {}),
  };
}

/** Shows a query's progress while `run` waits for it. */
async function withProgress<T>(context: Context, query: StateQuery, run: () => Promise<T>): Promise<T> {
  const end = context.printer.progress((columns) => `counted ${query.filesSoFar} files`.slice(0, columns));
  try {
    return await run();
  } finally {
    end();
  }
}

function lineOf({ name, version, size, holders, behind }: FileState, known: KnownNodes): string {
  const behindText = behind.length === 0 ? "" : `  behind or damaged: ${nodeName(known, ...behind)}`;
  return `${formatBytes(size).padStart(10)}  ${`version ${version}`.padEnd(18)}  on ${nodesText(holders)}${behindText}  ${printable(name)}`;
}

function totalsText(summary: StateSummary, known: KnownNodes): string {
  const { files, bytes, olderVersions, olderBytes = 0, underReplicated, unreachable } = summary;
  const older = olderVersions ? `${countText(olderVersions, "older version")}, ${formatBytes(olderBytes)}, ` : "";
  const copies =
    underReplicated === 0 ? "all fully replicated" : `${underReplicated} with fewer copies than they should have`;
  const missing =
    unreachable.length === 0
      ? ""
      : `; ${nameNodes(known, ...unreachable.toSorted((a, b) => a - b))} did not answer, so files that only ${unreachable.length === 1 ? "it has" : "they have"} are missing`;
  return `${files} ${files === 1 ? "file" : "files"}, ${formatBytes(bytes)}, ${older}${copies}${missing}`;
}

function endText(next: string | undefined): string {
  return next === undefined ? "" : `\nmore: --after ${shellQuote(next)}`;
}
