import { formatBytes } from "@quorumfs/core";
import { command } from "../command.js";
import { literalOption, wholeNumber } from "../options/shared-options.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { printable } from "../output/wording.js";
import { type SearchHit, searchRemote, searchRoots } from "../transfer/search-remote.js";

interface Usage {
  readonly name: string;
  files: number;
  bytes: number;
}

export const du = command({
  names: ["du"],
  operands: "[remote..]",
  shape: "[BUCKET[/PATH]...]",
  describe: "Add up the sizes of files; without a path, of each bucket",
  details: "Each file counts once, however many replicas it has. For the space used on the disks, see df.",
  options: {
    depth: {
      alias: "d",
      type: "number",
      default: 0,
      describe: "Also show directories down to this depth",
      requiresArg: true,
    },
    ...filterOptions,
    ...literalOption,
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 du", "The size of each bucket"],
    ["$0 du files -d 1", "The size of each top-level directory"],
    ["$0 du files --include '*.log'", "The size of all logs"],
  ],
  async run({ operands, values }, context) {
    const depth = wholeNumber("depth", values.depth);
    const options = { literal: values.literal, filter: await filterOf(context, values) };
    const rows = context.printer.rows({ line: lineOf });
    try {
      for (const root of await searchRoots(context, operands)) {
        for await (const usage of addUp(root, searchRemote(context, root, options), depth)) await rows.add(usage);
      }
    } finally {
      await rows.end();
    }
  },
});

/** Yields each directory after its contents. Its files are adjacent in a listing, so one sum per level is enough. */
async function* addUp(root: string, hits: AsyncIterable<SearchHit>, depth: number): AsyncGenerator<Usage> {
  const total = { name: root, files: 0, bytes: 0 };
  const openDirectories: Usage[] = [];
  for await (const { file, relative } of hits) {
    const firstFinishedIndex = openDirectories.findIndex(({ name }) => !file.name.startsWith(name));
    if (firstFinishedIndex >= 0) yield* openDirectories.splice(firstFinishedIndex).reverse();
    for (const segment of relative.split("/").slice(0, -1).slice(openDirectories.length, depth)) {
      const parent = openDirectories.at(-1)?.name ?? file.name.slice(0, -relative.length);
      openDirectories.push({ name: `${parent}${segment}/`, files: 0, bytes: 0 });
    }
    for (const usage of [total, ...openDirectories]) {
      usage.files += 1;
      usage.bytes += file.size;
    }
  }
  yield* openDirectories.reverse();
  yield total;
}

function lineOf({ name, files, bytes }: Usage): string {
  return `${formatBytes(bytes).padStart(10)}  ${String(files).padStart(8)} ${files === 1 ? "file " : "files"}  ${printable(name)}`;
}
