import type { Stats } from "node:fs";
import { basename, join, resolve, sep } from "node:path";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { isMissing, localError, quickFs } from "@quorumfs/platform";
import { glob, isDynamicPattern } from "tinyglobby";
import type { Links, LocalEntry } from "../transfer/local-file.js";
import { localFileOf, walkLocal } from "./local-tree.js";
import type { PathFilter } from "../transfer/path-filter.js";

/** What an argument of `put` refers to. A directory or a pattern can match any number of files. */
export type LocalOperand = "file" | "directory" | "pattern";

/** @throws QuorumError `not_found` */
export async function kindOfLocal(argument: string): Promise<LocalOperand> {
  const stats = await statOf(argument);
  if (stats) return stats.isDirectory() ? "directory" : "file";
  if (isDynamicPattern(argument)) return "pattern";
  throw new QuorumError({ code: "not_found", message: `local file ${argument} does not exist` });
}

/**
 * The files that an argument of `put` refers to: a file, a pattern, or with `recursive` all files of a directory.
 *
 * @throws QuorumError `invalid_argument`, `not_found`, `permission_denied`
 */
export async function* findLocal(
  argument: string,
  options: { readonly recursive: boolean; readonly links: Links; readonly filter: PathFilter },
): AsyncGenerator<LocalEntry, void, undefined> {
  const { links, filter } = options;
  switch (await kindOfLocal(argument)) {
    case "file":
      if (filter.accepts(basename(argument))) yield await fileEntry(argument, basename(argument));
      return;
    case "directory":
      if (!options.recursive) throw invalidArgument(`${argument} is a directory; add -r to upload its files`);
      for await (const batch of walkLocal({ root: argument, links, filter })) yield* batch;
      return;
    case "pattern":
      yield* expand(argument, links === "follow", filter);
  }
}

async function fileEntry(path: string, relative: string): Promise<LocalEntry> {
  try {
    return { kind: "file", file: localFileOf(path, relative, await quickFs.stat(path)) };
  } catch (error) {
    return { kind: "problem", relative, problem: localError(`cannot access ${path}`, error) };
  }
}

async function* expand(
  argument: string,
  follow: boolean,
  filter: PathFilter,
): AsyncGenerator<LocalEntry, void, undefined> {
  const { base, pattern } = splitPattern(argument);
  // Links to files match, as they would in a shell. Links to directories are entered only with `follow`.
  const matches = await glob([pattern], {
    cwd: resolve(base),
    dot: true,
    onlyFiles: true,
    expandDirectories: false,
    followSymbolicLinks: follow,
  });
  if (matches.length === 0) {
    throw new QuorumError({ code: "not_found", message: `no local file matches ${argument}` });
  }
  for (const relative of matches.filter((path) => filter.accepts(path)).sort())
    yield await fileEntry(join(base, relative), relative.split(sep).join("/"));
}

/** Splits a pattern into its leading directories without wildcards, and the rest. */
function splitPattern(pattern: string): { readonly base: string; readonly pattern: string } {
  const segments = pattern.split("/");
  const firstWildcard = segments.findIndex((segment) => isDynamicPattern(segment));
  const base = segments.slice(0, firstWildcard).join("/");
  return {
    base: base === "" ? (pattern.startsWith("/") ? "/" : ".") : base,
    pattern: segments.slice(firstWildcard).join("/"),
  };
}

/** Undefined if the path does not exist. */
export async function statOf(path: string): Promise<Stats | undefined> {
  try {
    return await quickFs.statIfExists(path);
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw localError(`cannot access ${path}`, error);
  }
}

export async function isDirectory(path: string): Promise<boolean> {
  return (await statOf(path))?.isDirectory() ?? false;
}
