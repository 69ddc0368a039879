/** Parses, validates and lists the two sides of `sync` and `diff`. Each is a local directory or a prefix. */
import { join } from "node:path";
import type { FileInfo } from "@quorumfs/client";
import { gapError, invalidArgument, ListingGaps, notFound, plaintextSizeOf, withPlaintextSize } from "@quorumfs/core";
import { isDirectory, statOf } from "../adapters/find-local.js";
import { walkLocal } from "../adapters/local-tree.js";
import { type Context, operationOptions } from "../context.js";
import type { Links, LocalFile } from "../transfer/local-file.js";
import { isValidLocalPath, isDirectoryMarker, localPathBelow } from "../transfer/local-path.js";
import { directoryOf, isLocalPath, noFilesFound, pastGaps, splitRemote } from "../transfer/remote-files.js";
import type { Side, TreeEntry, TreeFile } from "./tree.js";
import type { PathFilter } from "../transfer/path-filter.js";

/** Divides a listing's page, so that no batch waits for the next one. */
const batchFilesMax = 100;

/**
 * Reads `./site`, `/srv/site`, `..` as local directories and everything else as `BUCKET/PREFIX`. Only the text decides,
 * so what a command deletes never depends on the contents of the current directory.
 *
 * @throws QuorumError `invalid_argument`
 */
export async function sideOf(operand: string): Promise<Side> {
  if (isLocalPath(operand)) return { kind: "local", root: operand };
  try {
    const { bucket, rest } = splitRemote(operand);
    return { kind: "remote", bucket, prefix: directoryOf(rest) };
  } catch (thrown) {
    if (await isDirectory(operand)) throw invalidArgument(`${operand} is a local directory; write ./${operand}`);
    throw thrown;
  }
}

/** @throws QuorumError `invalid_argument`, `not_found` */
export async function checkSides(sides: { source: Side; target: Side }): Promise<void> {
  const { source, target } = sides;
  if (source.kind === "local") {
    if (target.kind === "local") {
      throw invalidArgument(
        "source and target are both local; one must be in the cluster: BUCKET or BUCKET/PREFIX, without ./",
      );
    }
    await requireDirectory(source.root, "source");
  } else if (target.kind === "local") {
    if (await statOf(target.root)) await requireDirectory(target.root, "target");
  } else {
    await requireNoDirectory(source);
    await requireNoDirectory(target);
    const isWithin = source.prefix.startsWith(target.prefix) || target.prefix.startsWith(source.prefix);
    if (source.bucket === target.bucket && isWithin) throw invalidArgument("source and target overlap");
  }
}

/** Rejects a remote side without files. It may be a typo, and syncing from it would delete the whole target. */
export async function requireFiles(context: Context, side: Side): Promise<void> {
  if (side.kind === "local") return;
  const cluster = await context.cluster();
  const { bucket, prefix } = side;
  const options = { ...operationOptions(context), prefix, pageSize: 1 };
  for await (const _ of pastGaps(bucket, (gaps) => cluster.list(bucket, { ...options, ...gaps }))) return;
  throw noFilesFound(`${bucket}/${prefix}`, false);
}

async function requireDirectory(root: string, role: string): Promise<void> {
  if (await isDirectory(root)) return;
  if (await statOf(root))
    throw invalidArgument(`the ${role} ${root} is not a directory; for a single file, use put or get`);
  throw notFound(`the ${role} ${root} does not exist`);
}

/** Rejects a remote operand that is also the name of a local directory, since the user may have meant that. */
async function requireNoDirectory({ bucket, prefix }: Side & { kind: "remote" }): Promise<void> {
  const text = `${bucket}/${prefix}`.replace(/\/$/, "");
  if (!(await isDirectory(text))) return;
  throw invalidArgument(
    `${text} is also a local directory; write ./${text} to use that, or run this command in another directory to use the one in the cluster`,
  );
}

/** Lists the files of a side in byte order of their relative paths, in batches. */
export async function* filesOf(
  context: Context,
  side: Side,
  { links, filter }: { readonly links: Links; readonly filter: PathFilter },
): AsyncGenerator<readonly TreeEntry[], void, undefined> {
  if (side.kind === "remote") {
    const gaps = new ListingGaps();
    const options = { ...operationOptions(context), prefix: side.prefix, onGap: gaps.add };
    const batch: TreeEntry[] = [];
    for await (const file of (await context.cluster()).list(side.bucket, options)) {
      if (file.kind !== "file") continue;
      const relative = file.path.slice(side.prefix.length);
      // Skip the directory marker of the side itself.
      if (relative === "" && plaintextSizeOf(file) === 0) continue;
      if (filter.accepts(relative)) batch.push({ kind: "file", file: remoteTreeFile(file, relative) });
      if (batch.length === batchFilesMax) yield batch.splice(0);
    }
    for (const gap of gaps.all)
      batch.push({ kind: "problem", relative: undefined, problem: gapError(side.bucket, [gap]) });
    yield batch;
    return;
  }
  if (!(await statOf(side.root))) return;
  for await (const batch of walkLocal({ root: side.root, links, filter }))
    yield batch.map((entry) => (entry.kind === "problem" ? entry : { kind: "file", file: localTreeFile(entry.file) }));
}

export function localTreeFile(file: LocalFile): TreeFile {
  const { path, relative, size = 0, mode, modifiedMs, changedMs, device, inode } = file;
  return { kind: "local", path, relative, size, mode, modifiedMs, changedMs, device, inode };
}

export function remoteTreeFile(file: FileInfo, relative: string): TreeFile {
  const { name, size, etag, version, attributes, hasHiddenAttributes } = withPlaintextSize(file);
  return { kind: "remote", relative, name, size, etag, version, attributes, hasHiddenAttributes };
}

/** The local directory whose ignore file applies to both sides. */
export async function localRootOf({ source, target }: { source: Side; target: Side }): Promise<string | undefined> {
  const root = [source, target].find((side) => side.kind === "local")?.root;
  return root !== undefined && (await isDirectory(root)) ? root : undefined;
}

/**
 * Whether `file` is the marker of a directory that exists on a local side. Local trees list only files, so it has no
 * pair.
 */
export async function isMarkerOfDirectory(side: Side, file: TreeFile): Promise<boolean> {
  if (side.kind !== "local" || file.kind !== "remote" || !isDirectoryMarker(file.relative)) return false;
  return file.size === 0 && isValidLocalPath(file.relative) && isDirectory(addressIn(side, file));
}

export function addressOfSide(side: Side): string {
  return side.kind === "local" ? side.root : `${side.bucket}/${side.prefix}`;
}

/** The full name of a file on a side. @throws QuorumError `invalid_argument` if the name is not valid there */
export function addressIn(side: Side, file: TreeFile): string {
  if (side.kind === "remote") return `${side.bucket}/${side.prefix}${file.relative}`;
  return file.kind === "local" ? join(side.root, file.relative) : localPathBelow(side.root, file);
}
