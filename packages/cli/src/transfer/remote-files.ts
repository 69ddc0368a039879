/** Resolves an operand such as `bucket/path`, `bucket/directory` or `bucket/*.log` to files in the cluster. */
import {
  checkBucketName,
  ListingGaps,
  parseFileName,
  plaintextSizeOf,
  prefixCovers,
  QuorumError,
  storedPrefixes,
} from "@quorumfs/core";
import type { FileInfo, ListOptions } from "@quorumfs/client";
import { type Context, operationOptions } from "../context.js";
import { literalOf, type RemoteGlob, remoteGlob } from "./remote-glob.js";
import type { PathFilter } from "./path-filter.js";

/** A file that an argument refers to. */
export interface RemoteFile {
  readonly name: string;
  /** Relative to the directory that was asked for, or the last segment of a single file's path. */
  readonly relative: string;
  /** Undefined if the file was named rather than listed. */
  readonly size: number | undefined;
  /** Undefined means the current version. */
  readonly versionId?: string | undefined;
}

/** `bucket` or `bucket/anything`, split at the first slash; nothing is checked but the bucket's name. */
export function splitRemote(argument: string): { readonly bucket: string; readonly rest: string } {
  const slash = argument.indexOf("/");
  if (slash < 0) return { bucket: checkBucketName(argument), rest: "" };
  return { bucket: checkBucketName(argument.slice(0, slash)), rest: argument.slice(slash + 1) };
}

/**
 * Whether the argument ends with its only slash, which is also what `files/$DIR` and `./$DIR` expand to if DIR
 * is unset. Without the slash, it clearly means the whole bucket or directory.
 */
export function mayLackPath(argument: string): boolean {
  return /^[^/]+\/$/.test(argument);
}

/** Whether it starts with `./`, `../` or `/`, as no name in the cluster does. */
export function isLocalPath(argument: string): boolean {
  return /^(\/|\.{1,2}(\/|$))/.test(argument);
}

export interface SelectOptions {
  /** Select everything below a directory. */
  readonly recursive: boolean;
  /** Treat wildcards and backslashes as ordinary characters. */
  readonly literal: boolean;
  readonly filter?: PathFilter;
}

/** What an argument names. */
export interface Selection {
  /** The argument as typed. */
  readonly argument: string;
  /** `bucket`, `bucket/path`; a pattern if there is a `glob`. */
  readonly name: string;
  readonly glob: RemoteGlob | undefined;
  /** Whether it can match more than one file. */
  readonly isMany: boolean;
  readonly filter: PathFilter | undefined;
}

/**
 * Interprets an argument as a pattern or a name. Only its text decides, so that a command means the same when it is
 * repeated, and `ls` shows what `rm` would delete.
 */
export function selectRemote(argument: string, { recursive, literal, filter }: SelectOptions): Selection {
  const asName = { argument, name: argument, glob: undefined, isMany: recursive, filter };
  if (literal || !/[*?\\]/.test(argument)) return asName;
  const glob = remoteGlob(splitRemote(argument).rest);
  return glob ? { ...asName, glob, isMany: true } : { ...asName, name: literalOf(argument) };
}

/**
 * The files that an argument refers to: one, those that match a pattern, or with `recursive` those below a directory.
 *
 * @throws QuorumError `not_found` if a pattern or directory has none; a single file's existence is not checked
 */
export async function* findRemote(
  context: Context,
  { argument, name, glob, isMany, filter }: Selection,
): AsyncGenerator<RemoteFile> {
  if (!isMany) {
    const { bucket, path } = parseFileName(name);
    const relative = path.slice(path.lastIndexOf("/") + 1);
    if (!filter || filter.accepts(relative)) yield { name: `${bucket}/${path}`, relative, size: undefined };
    return;
  }
  const { bucket, rest } = splitRemote(name);
  let hasFiles = false;
  const base = glob ? glob.base : directoryOf(rest);
  for await (const file of filesUnder(context, bucket, glob?.prefix ?? base)) {
    if (glob && !glob.matches(file.path)) continue;
    hasFiles = true;
    const relative = file.path.slice(base.length);
    if (!filter || filter.accepts(relative)) yield { name: file.name, relative, size: plaintextSizeOf(file) };
  }
  if (!hasFiles) throw noFilesFound(argument, glob !== undefined);
}

/** The files of several arguments. An argument without files yields an error and does not stop the others. */
export async function* findEach(
  context: Context,
  args: readonly (string | Selection)[],
  options: SelectOptions & { readonly find?: typeof findRemote },
): AsyncGenerator<RemoteFile | QuorumError> {
  const { find = findRemote } = options;
  for (const argument of args) {
    try {
      const selection = typeof argument === "string" ? selectRemote(argument, options) : argument;
      yield* find(context, selection);
    } catch (thrown) {
      yield QuorumError.from(thrown);
    }
  }
}

/** A directory's prefix: its path and a slash; the whole bucket for an empty path. */
export function directoryOf(path: string): string {
  return path === "" || path.endsWith("/") ? path : `${path}/`;
}

/** For commands that take a path as rules do: `team` is that file and that folder, and `team*` is a prefix. */
export async function scopeOf(
  context: Context,
  argument: string,
): Promise<{ readonly bucket: string; readonly prefix: string; readonly covers: (path: string) => boolean }> {
  const { bucket, rest } = splitRemote(argument);
  const prefixes = storedPrefixes(rest);
  const prefix = prefixes.length > 1 ? splitRemote(await listable(context, argument)).rest : prefixes[0];
  return { bucket, prefix, covers: (path) => prefixes.some((one) => prefixCovers(one, path)) };
}

/**
 * To find the file `team` takes a listing of the prefix `team`, which a key for that folder is refused.
 *
 * @returns the argument, or only its folder for such a key
 */
export async function listable(context: Context, argument: string): Promise<string> {
  const { bucket, rest: prefix } = splitRemote(argument);
  if (prefix === directoryOf(prefix)) return argument;
  const cluster = await context.cluster();
  try {
    for await (const _ of cluster.list(bucket, { ...operationOptions(context), prefix, pageSize: 1 })) break;
  } catch (thrown) {
    // The command itself reports or outlasts any other failure.
    if (QuorumError.from(thrown).code === "permission_denied") return `${argument}/`;
  }
  return argument;
}

/** Runs a listing to its end in spite of lost records. @throws QuorumError `corrupt` then, which names them */
export async function* pastGaps<Entry>(
  bucket: string,
  list: (options: Pick<ListOptions, "onGap">) => AsyncIterable<Entry>,
): AsyncGenerator<Entry> {
  const gaps = new ListingGaps();
  yield* list({ onGap: gaps.add });
  gaps.requireNone(bucket);
}

/** @throws QuorumError as {@link pastGaps} */
export async function* filesUnder(context: Context, bucket: string, prefix: string): AsyncGenerator<FileInfo> {
  const cluster = await context.cluster();
  const options = { ...operationOptions(context), prefix };
  for await (const entry of pastGaps(bucket, (gaps) => cluster.list(bucket, { ...options, ...gaps }))) {
    if (entry.kind === "file") yield entry;
  }
}

export function noFilesFound(argument: string, isPattern: boolean): QuorumError {
  const message = isPattern ? `no file matches ${argument}` : `no files under ${argument}`;
  return new QuorumError({ code: "not_found", message });
}
