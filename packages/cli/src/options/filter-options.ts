import { join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { InferredOptionTypes } from "yargs";
import { statOf } from "../adapters/find-local.js";
import { readText } from "../adapters/read-text.js";
import type { Context } from "../context.js";
import { type PathFilter, pathFilter } from "../transfer/path-filter.js";

/** Room for a generated list of 100,000 paths. */
const ignoreFileBytesMax = 16 * 1024 * 1024;

const ignoreFileName = ".quorumfsignore";
const repeatable = { type: "string", array: true, requiresArg: true } as const;

export const filterOptions = {
  exclude: { ...repeatable, describe: "Skip files that match this pattern, written as in .gitignore; repeatable" },
  include: { ...repeatable, describe: "Only files that match this pattern and are not excluded; repeatable" },
  "ignore-file": {
    ...repeatable,
    describe: `File with patterns to exclude, instead of the ${ignoreFileName} of a local directory`,
  },
} satisfies Settings;

/**
 * @param directory a local directory whose ignore file applies, if it has one
 * @throws QuorumError if a pattern is empty, or an ignore file cannot be read
 */
export async function filterOf(
  { terminal, printer }: Context,
  values: InferredOptionTypes<typeof filterOptions>,
  directory?: string,
): Promise<PathFilter> {
  const { include = [], exclude = [] } = values;
  // An empty pattern is probably an unset variable, which may have been meant to protect files from deletion.
  if ([...include, ...exclude].includes(""))
    throw invalidArgument("--include and --exclude need a pattern that is not empty");
  // Bytes that are not UTF-8 arrive as lone surrogates, and would match nothing.
  if ([...include, ...exclude].some((pattern) => /\p{Surrogate}/u.test(pattern)))
    throw invalidArgument("a pattern of --include or --exclude is not valid UTF-8; save the script as UTF-8");
  const paths = values["ignore-file"] ?? (await ignoreFilesIn(directory));
  const ignoreFiles = await Promise.all(paths.map((path) => readText(path, terminal, ignoreFileBytesMax)));
  return pathFilter({ include, exclude, ignoreFiles, onSkip: (path) => printer.detail(`excluded ${path}`) });
}

async function ignoreFilesIn(directory: string | undefined): Promise<string[]> {
  if (directory === undefined) return [];
  const path = join(directory, ignoreFileName);
  return (await statOf(path)) ? [path] : [];
}
