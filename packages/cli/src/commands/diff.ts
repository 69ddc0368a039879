import { invalidArgument, QuorumError } from "@quorumfs/core";
import { command } from "../command.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { printable } from "../output/wording.js";
import { compare, type Comparison, singleFile } from "../sync/compare.js";
import { type Pair, pairsOf } from "../sync/pairs.js";
import { filesOf, localRootOf, sideOf } from "../sync/side.js";
import { forEachFile, Reported } from "../transfer/for-each-file.js";
import { allowLossOption, judgementOf } from "../transfer/judgement.js";
import { linksOption } from "../transfer/local-file.js";

const marks = { "only-source": "<", "only-target": ">", different: "!", same: "=" } as const;

export const diff = command({
  names: ["diff"],
  operands: "<source> <target>",
  shape: "SRC DST",
  describe: "Compare two directories or two files, local or in the cluster",
  details:
    "Local paths start with ./, ../ or /. Files are compared by size and SHA-256; between buckets, also by\n" +
    "metadata, tags, ACL and encryption. Marks: < only in SRC, > only in DST, ! different.\n" +
    "The exit code is 0 if both sides are the same, and 1 if they differ.",
  options: {
    ...filterOptions,
    links: linksOption,
    "allow-loss": {
      ...allowLossOption["allow-loss"],
      describe: "Do not compare these, with commas: metadata, tags, acl",
    },
    "allow-plaintext": { type: "boolean", default: false, describe: "Do not compare the encryption" },
  },
  canBeSilent: true,
  examples: [
    ["$0 diff ./site files/www", "See what has changed since the last upload"],
    ["$0 diff -q files/www backups/www && echo same", "Check a copy in a script"],
  ],
  async run({ operands: [from = "", to = ""], values }, context) {
    const judgement = judgementOf(context, values);
    const sides = { source: await sideOf(from), target: await sideOf(to) };
    const options = { links: values.links, filter: await filterOf(context, values, await localRootOf(sides)) };
    const [source, target] = [await singleFile(context, from), await singleFile(context, to)];
    const isOnlyOneAFile = (source === undefined) !== (target === undefined);
    if (isOnlyOneAFile)
      throw invalidArgument(`${source ? from : to} is a file, but ${source ? to : from} is a directory`);
    const pairs: Iterable<Pair> | AsyncIterable<Pair> = source
      ? [{ kind: "pair", source, target }]
      : pairsOf(filesOf(context, sides.source, options), filesOf(context, sides.target, options));
    const counts = { "only-source": 0, "only-target": 0, different: 0, same: 0 };
    const rows = context.printer.rows<Comparison>({
      line: ({ status, path, parts }) => `${marks[status]} ${printable(path)}${parts ? `  (${parts.join(", ")})` : ""}`,
      under: "differences",
    });
    const sequential = { ...context, config: { ...context.config, parallel: 1 } };
    try {
      await forEachFile(sequential, pairs, {
        act: async (pair) => {
          const comparison = await compare(context, { ...sides, judgement }, pair);
          // Entries that `sync` skips, such as sockets, are not compared.
          if (!comparison) return;
          counts[comparison.status] += 1;
          if (comparison.status !== "same") await rows.add(comparison);
        },
      });
    } finally {
      const { "only-source": onlySource, "only-target": onlyTarget, different, same } = counts;
      await rows.end({
        value: { summary: { onlySource, onlyTarget, different, same } },
        text: printable(
          `${onlySource} only in ${from}, ${onlyTarget} only in ${to}, ${different} different, ${same} the same`,
        ),
      });
    }
    if (counts["only-source"] + counts["only-target"] + counts.different === 0) return;
    throw new Reported(new QuorumError({ code: "precondition_failed", message: `${from} and ${to} differ` }), 1);
  },
});
