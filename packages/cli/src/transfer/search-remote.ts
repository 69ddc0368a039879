import type { FileInfo } from "@quorumfs/client";
import { gapWithin, ignore, ListingGaps, QuorumError } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";
import {
  directoryOf,
  filesUnder,
  noFilesFound,
  type SelectOptions,
  selectRemote,
  splitRemote,
} from "./remote-files.js";

export interface SearchHit {
  readonly file: FileInfo;
  /** Its path below the directory that was searched. */
  readonly relative: string;
}

/** The operands, or all buckets if there are none. */
export async function searchRoots(context: Context, operands: readonly string[]): Promise<readonly string[]> {
  if (operands.length > 0) return operands;
  const buckets = await (await context.cluster()).buckets.list(operationOptions(context));
  return buckets.map(({ name }) => name);
}

/**
 * All files that an operand refers to, whether it is a bucket, a directory, a pattern or a file. They come in byte
 * order.
 *
 * @throws QuorumError `not_found` if a path or pattern has no files; a bucket may be empty
 */
export async function* searchRemote(
  context: Context,
  operand: string,
  { literal, filter }: Omit<Required<SelectOptions>, "recursive">,
): AsyncGenerator<SearchHit> {
  const { name, glob } = selectRemote(operand, { recursive: true, literal });
  const { bucket, rest } = splitRemote(name);
  const base = glob?.base ?? directoryOf(rest);
  const exactMatch = glob || rest === base ? undefined : await fileNamed(context, bucket, rest);
  const baseName = rest.slice(rest.lastIndexOf("/") + 1);
  if (exactMatch && filter.accepts(baseName)) yield { file: exactMatch, relative: baseName };
  let exists = rest === "" || exactMatch !== undefined;
  for await (const file of filesUnder(context, bucket, glob?.prefix ?? base)) {
    if (glob && !glob.matches(file.path)) continue;
    exists = true;
    const relative = file.path.slice(base.length);
    if (filter.accepts(relative)) yield { file, relative };
  }
  if (!exists) throw noFilesFound(operand, glob !== undefined);
}

/**
 * Finds a file by listing, so it needs only the right to list. A key that may list only `path/` sees the file `path` if
 * it may read it.
 */
export async function fileNamed(context: Context, bucket: string, path: string): Promise<FileInfo | undefined> {
  const cluster = await context.cluster();
  const gaps = new ListingGaps();
  const options = { ...operationOptions(context), prefix: path, pageSize: 1, onGap: gaps.add };
  try {
    for await (const entry of cluster.list(bucket, options)) {
      // If the file exists, it is the first entry, since it sorts before all other paths with this prefix.
      if (entry.kind === "file" && entry.path === path) return entry;
      break;
    }
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "permission_denied") throw thrown;
    return cluster
      .stat(`${bucket}/${path}`, operationOptions(context))
      .then(({ file }) => file, ignore("not_found", "permission_denied"));
  }
  // A gap that reaches into the directory of this name is reported after its files.
  if (gaps.mayHide(path) && !gaps.all.some((gap) => gapWithin(gap, `${path}/`))) gaps.requireNone(bucket);
  return undefined;
}
