/** Finds the versions that an argument refers to. Unlike `remote-files.ts`, this also finds deleted files. */
import type { ListOptions, VersionEntry, VersionInfo } from "@quorumfs/client";
import { invalidArgument, notFound, parseFileName, type QuorumError } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";
import type { VersionChoice } from "../options/version-options.js";
import { directoryOf, findRemote, noFilesFound, type RemoteFile, type Selection, splitRemote } from "./remote-files.js";

type FoundVersion = VersionInfo & Pick<RemoteFile, "relative">;

export async function* versionsUnder(
  context: Context,
  bucket: string,
  options: Pick<ListOptions, "prefix" | "delimiter" | "onGap">,
): AsyncGenerator<VersionEntry> {
  yield* (await context.cluster()).versions(bucket, { ...operationOptions(context), ...options });
}

/** The versions of one file, newest first. */
export async function* versionsOf(context: Context, name: string): AsyncGenerator<VersionEntry & VersionInfo> {
  const { bucket, path } = parseFileName(name);
  for await (const entry of versionsUnder(context, bucket, { prefix: path })) {
    if (entry.kind !== "version" || entry.path !== path) return;
    yield entry;
  }
}

/** All versions and delete markers, by path and newest first. @throws QuorumError `not_found` if there are none */
export async function* findVersions(context: Context, selection: Selection): AsyncGenerator<FoundVersion> {
  const { argument, name, glob, isMany, filter } = selection;
  const { bucket, rest } = splitRemote(name);
  const base = glob?.base ?? (isMany ? directoryOf(rest) : rest.slice(0, rest.lastIndexOf("/") + 1));
  const entries = isMany ? versionsUnder(context, bucket, { prefix: glob?.prefix ?? base }) : versionsOf(context, name);
  let hasVersions = false;
  for await (const entry of entries) {
    if (entry.kind !== "version" || (glob && !glob.matches(entry.path))) continue;
    hasVersions = true;
    const relative = entry.path.slice(base.length);
    if (!filter || filter.accepts(relative)) yield { ...entry, relative };
  }
  if (hasVersions) return;
  throw isMany ? noFilesFound(argument, glob !== undefined) : notFound(`${argument} has no versions`);
}

export interface FileHistory {
  readonly latest: FoundVersion;
  /** The newest version or delete marker that satisfies the caller's predicate, if any. */
  readonly match: FoundVersion | undefined;
}

export async function* findHistories(
  context: Context,
  selection: Selection,
  matches: (version: VersionInfo) => boolean,
): AsyncGenerator<FileHistory> {
  let latest: FoundVersion | undefined;
  let match: FoundVersion | undefined;
  for await (const version of findVersions(context, selection)) {
    if (version.path !== latest?.path) {
      if (latest) yield { latest, match };
      [latest, match] = [version, undefined];
    }
    if (!match && matches(version)) match = version;
    if (match && !selection.isMany) break;
  }
  if (latest) yield { latest, match };
}

export function createdBy(timeMs: number): (version: VersionInfo) => boolean {
  return ({ modifiedAt }) => modifiedAt.getTime() <= timeMs;
}

/** Like {@link findRemote}, for the chosen version of each file. */
export async function* findChosenVersions(
  context: Context,
  selection: Selection,
  { versionId, asOfMs }: VersionChoice,
): AsyncGenerator<RemoteFile> {
  if (asOfMs === undefined) {
    if (versionId !== undefined && selection.isMany)
      throw invalidArgument("--version-id works with a single file only");
    for await (const file of findRemote(context, selection)) yield { ...file, versionId };
    return;
  }
  let hasVersions = false;
  for await (const { match } of findHistories(context, selection, createdBy(asOfMs))) {
    if (!match || match.isDeleteMarker) continue;
    hasVersions = true;
    yield match;
  }
  if (!hasVersions) throw noVersionAtThatTime(selection);
}

/** Every version of each file. The current one comes last, so that purging them does not bring older ones back. */
export async function* findAllVersions(context: Context, selection: Selection): AsyncGenerator<RemoteFile> {
  let latest: FoundVersion | undefined;
  for await (const version of findVersions(context, selection)) {
    if (version.path === latest?.path) yield version;
    else {
      if (latest) yield latest;
      latest = version;
    }
  }
  if (latest) yield latest;
}

export function noVersionAtThatTime({ argument }: Selection): QuorumError {
  return notFound(`${argument} has no version that was current at that time`);
}
