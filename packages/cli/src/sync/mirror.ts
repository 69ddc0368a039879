/**
 * Makes a target match a source. The order of steps makes it safe to interrupt, or to run while others write. Copies
 * come first, each on the condition that the target is unchanged since it was listed. Deletions come last, on the same
 * condition, and only if nothing failed before.
 */
import { type CopyJudgement, type CopyPart, ignore, parseFileName, QuorumError, s3AclAttribute } from "@quorumfs/core";
import { copiedAttribute, followSource, isInTheWay, NameGuard } from "@quorumfs/platform";
import { isDirectory } from "../adapters/find-local.js";
import { LinkGuard } from "../adapters/link-guard.js";
import { removeLocal } from "../adapters/remove-local.js";
import { restoreMetadata } from "../adapters/restore-metadata.js";
import { makeDirectory } from "../adapters/write-local.js";
import { type Context, operationOptions } from "../context.js";
import { copyRemote } from "../transfer/copy-remote.js";
import { download } from "../transfer/download.js";
import { type FileMetadata, metadataAttributes, metadataDiffers, metadataOf } from "../transfer/file-metadata.js";
import type { PathFilter } from "../transfer/path-filter.js";
import type { Links } from "../transfer/local-file.js";
import { checkDirectoryMarker, isDirectoryMarker } from "../transfer/local-path.js";
import type { FileMeter } from "../transfer/transfer-meter.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { notWhole } from "../transfer/judgement.js";
import { upload } from "../transfer/upload.js";
import { type Pair, pairsOf } from "./pairs.js";
import { addressIn, addressOfSide, filesOf, isMarkerOfDirectory } from "./side.js";
import { differingParts, withinTarget } from "./same-attributes.js";
import { haveSameContent } from "./same-content.js";
import type { LocalTreeFile, Side, RemoteTreeFile, TreeFile } from "./tree.js";

// Pending deletions are held in memory until the copies are done: about 100 MiB at worst.
const deletionsMax = 500_000;

export interface Mirror {
  readonly source: Side;
  readonly target: Side;
  /** Delete what the source does not have. */
  readonly deletesExtras: boolean;
  /** Allow an empty source to delete the whole target; otherwise that is an error. */
  readonly canBeEmpty: boolean;
  readonly isDryRun: boolean;
  readonly links: Links;
  /** Applies to both sides, so excluded files are never deleted. */
  readonly filter: PathFilter;
  /** Keep modes and modification times. */
  readonly preserve: boolean;
  readonly judgement: CopyJudgement;
  readonly onAction: (action: MirrorAction) => Promise<void>;
}

export interface MirrorAction {
  /** `update`: only the mode or the time has changed. */
  readonly action: "upload" | "download" | "copy" | "update" | "delete" | "skip";
  /** The target: `bucket/path`, or a local path. */
  readonly to: string;
  /** Absent for deletions. */
  readonly from?: string;
  readonly bytes: number;
}

interface GuardedMirror extends Mirror {
  /** Stops writes from leaving a local target through a symbolic link. Absent with `--links follow`. */
  readonly linkGuard?: LinkGuard;
  /** Detects name collisions in a local target. */
  readonly nameGuard?: NameGuard;
}

interface Difference {
  readonly source: TreeFile;
  readonly target: TreeFile | undefined;
  /** All that the copy is to have, if the target has its content already. */
  readonly attributes?: RemoteTreeFile["attributes"] | undefined;
}

/** @throws Reported, OutputClosed, QuorumError */
export async function mirror(context: Context, job: Mirror): Promise<void> {
  const { deletesExtras, source, target, links } = job;
  const needsLinkGuard = target.kind === "local" && links !== "follow";
  const options: GuardedMirror = {
    ...job,
    ...(target.kind === "local" && { nameGuard: new NameGuard(target.root) }),
    ...(needsLinkGuard && { linkGuard: new LinkGuard(target.root) }),
  };
  // The number of files done so far. Each phase passes it to the next, so that the tally covers the whole command.
  let doneBefore = 0;
  const extras = new Extras({
    onSpecial: ({ message }) => context.printer.note(`quorumfs: ${message}; skipped`),
    shouldKeep: async (file) => !deletesExtras || isMarkerOfDirectory(source, file),
  });
  const blockedPairs: Difference[] = [];
  const pairs = pairsOf(filesOf(context, source, options), filesOf(context, target, options));
  try {
    doneBefore = await forEachFile(context, extras.filterOut(pairs), {
      bytesOf: (pair) => (pair.kind === "pair" && pair.source.size !== pair.target?.size ? pair.source.size : 0),
      sizeOf: (pair) => (pair.kind === "pair" ? pair.source.size : 0),
      act: async (pair, meter) => {
        if (pair.kind !== "pair") throw pair.problem;
        try {
          await syncFile(context, options, pair, meter);
        } catch (error) {
          if (!deletesExtras || !isInTheWay(error)) throw error;
          // The file that blocks this one may be about to be deleted, so retry afterwards.
          blockedPairs.push(pair);
        }
      },
    });
  } catch (thrown) {
    if (extras.files.length > 0) context.printer.note("quorumfs: nothing was deleted, because some files failed");
    throw thrown;
  }
  if (!deletesExtras || context.stopping.aborted) return;
  if (!job.canBeEmpty) extras.requireSource(addressOfSide(source));
  doneBefore = await forEachFile(context, extras.files, {
    doneBefore,
    act: (file) => remove(context, options, file),
  });
  await forEachFile(context, blockedPairs, {
    doneBefore,
    bytesOf: (pair) => pair.source.size,
    act: (pair, meter) => syncFile(context, options, pair, meter),
  });
  extras.requireNoOverflow();
}

interface ExtrasOptions {
  /** Called for sockets and similar files. They are not errors, or a tree that has one could never be mirrored. */
  readonly onSpecial: (problem: QuorumError) => void;
  /** Whether the file stays, as one does that the source has in another form. */
  readonly shouldKeep: (file: TreeFile) => Promise<boolean>;
}

/** Collects the files that only the target has. */
class Extras {
  readonly files: TreeFile[] = [];
  #overflowCount = 0;
  #isSourceEmpty = true;
  readonly #options: ExtrasOptions;

  constructor(options: ExtrasOptions) {
    this.#options = options;
  }

  /** Collects the extra files in {@link files}, reports special files, and yields all other pairs. */
  async *filterOut(
    pairs: AsyncIterable<Pair>,
  ): AsyncGenerator<Exclude<Pair, { kind: "extra" | "special" }>, void, undefined> {
    for await (const pair of pairs) {
      if (pair.kind === "special") this.#options.onSpecial(pair.problem);
      else if (pair.kind !== "extra") {
        // A source that has only directory markers still counts as empty.
        if (pair.kind !== "pair" || !isDirectoryMarker(pair.source.relative)) this.#isSourceEmpty = false;
        yield pair;
      } else if (await this.#options.shouldKeep(pair.target)) continue;
      else if (this.files.length < deletionsMax) this.files.push(pair.target);
      else this.#overflowCount += 1;
    }
  }

  /**
   * Refuses an empty source, which may be an unmounted disk.
   *
   * @throws QuorumError if the whole target would be deleted
   */
  requireSource(source: string): void {
    if (!this.#isSourceEmpty || this.files.length === 0) return;
    throw new QuorumError({
      code: "not_found",
      message: `${source} has no files, so --delete would delete everything in the target; if you mean that, add --allow-empty`,
    });
  }

  /** @throws QuorumError if there were more deletions than one run can hold */
  requireNoOverflow(): void {
    if (this.#overflowCount === 0) return;
    throw new QuorumError({
      code: "resource_exhausted",
      message: `${this.#overflowCount} files are still to be deleted, more than one run can handle; run the command again`,
    });
  }
}

/** Brings one target file up to date. */
async function syncFile(context: Context, options: GuardedMirror, pair: Difference, meter: FileMeter): Promise<void> {
  const { source, target } = pair;
  const { onAction, isDryRun, preserve, judgement } = options;
  const action = { to: addressIn(options.target, source), from: addressOf(source), bytes: source.size };
  const isLocal = options.target.kind === "local";
  if (isLocal && isDirectoryMarker(source.relative)) return syncDirectory(options, source, action);
  const write = async (attributes?: Difference["attributes"]): Promise<void> => {
    if (!isDryRun) {
      await options.linkGuard?.check(source.relative);
      const runCopy = () =>
        copy(context, { source, target, attributes, to: action.to, isLocal, meter, preserve, judgement });
      await (options.nameGuard?.write(source.relative, runCopy) ?? runCopy());
    }
    await onAction({ action: verbOf(source, options.target), ...action });
  };
  if (!target || !(await haveSameContent(context, source, target))) return write();
  const renewal = source.kind === "remote" && target.kind === "remote" ? withinTarget(source, target) : undefined;
  if (renewal && !hasAllParts(judgement, renewal.wanted, target)) {
    await write(renewal.wanted.attributes);
  } else {
    const sourceMetadata = metadataIn(source);
    const isStale = preserve && metadataDiffers(sourceMetadata, metadataIn(target));
    const isUpdated = isStale && (isDryRun || (await updateMetadata(context, target, sourceMetadata)));
    // So that a copy which `cp` or another tool has made follows its source too.
    if (source.kind === "remote" && target.kind === "remote" && renewal && !isDryRun && !isUpdated) {
      const isCurrent = !differingParts(renewal.wanted, target).some((part) => part === "tags" || part === "acl");
      if (isCurrent) await noteCopied(context, target, renewal.wanted.attributes);
    }
    await onAction({ action: isUpdated ? "update" : "skip", ...action });
  }
  if (renewal?.losses.map((loss) => judgement.lose(loss)).some((verdict) => verdict !== "allowed")) throw notWhole();
}

function hasAllParts(judgement: CopyJudgement, source: TreeFile, target: TreeFile): boolean {
  const isAllowed = (part: CopyPart): boolean => judgement.verdictOn(part) === "allowed";
  return differingParts(source, target).every((part) => {
    // A Deny may test any tag, and an ACL that is outdated may open the copy.
    if (part === "tags") return isAllowed("tags") && isAllowed("denials");
    if (part === "acl" && target.kind === "remote" && s3AclAttribute in target.attributes) return false;
    return isAllowed(part);
  });
}

/** Gives a copy the note that `wanted` has. Without it, which some keys may not write, all its tags count as its own. */
async function noteCopied(
  context: Context,
  { name, version, attributes }: Pick<RemoteTreeFile, "name" | "version" | "attributes">,
  { [copiedAttribute]: note }: RemoteTreeFile["attributes"],
): Promise<void> {
  if (note === undefined || note === attributes[copiedAttribute]) return;
  const cluster = await context.cluster();
  const options = { ...operationOptions(context), ifVersion: version, inPlace: true };
  await cluster
    .setAttributes(name, { ...attributes, [copiedAttribute]: note }, options)
    .catch(ignore("permission_denied", "precondition_failed", "invalid_argument"));
}

function metadataIn(file: TreeFile): FileMetadata {
  return file.kind === "local" ? file : metadataOf(file.attributes);
}

/** @returns false if the target's metadata cannot be set */
async function updateMetadata(context: Context, target: TreeFile, metadata: FileMetadata): Promise<boolean> {
  if (target.kind === "local") return restoreMetadata(target.path, metadata);
  const cluster = await context.cluster();
  const attributes = { ...target.attributes, ...metadataAttributes(metadata) };
  try {
    await cluster.setAttributes(target.name, attributes, { ...operationOptions(context), ifVersion: target.version });
    return true;
  } catch (thrown) {
    // Setting attributes needs read permission, which a backup key may lack.
    if (QuorumError.from(thrown).code === "permission_denied") return false;
    throw thrown;
  }
}

async function syncDirectory(
  { linkGuard, isDryRun, onAction }: GuardedMirror,
  source: TreeFile,
  action: Omit<MirrorAction, "action">,
): Promise<void> {
  checkDirectoryMarker({ name: addressOf(source), size: source.size });
  if (await isDirectory(action.to)) return onAction({ action: "skip", ...action });
  if (!isDryRun) {
    await linkGuard?.check(source.relative);
    await makeDirectory(action.to);
  }
  await onAction({ action: "download", ...action });
}

interface Copy extends Difference {
  readonly to: string;
  /** Whether the target is local. */
  readonly isLocal: boolean;
  readonly preserve: boolean;
  readonly meter: FileMeter;
  readonly judgement: CopyJudgement;
}

async function copy(context: Context, job: Copy): Promise<void> {
  const { source, target, attributes, to, isLocal, meter, preserve, judgement } = job;
  if (source.kind === "local") return send(context, { source, target, to, meter, preserve });
  if (isLocal) {
    const replacing = target?.kind === "local" ? target : "nothing";
    await download(context, { name: source.name, path: to, meter, replacing, preserve });
    return;
  }
  // They come from the listing, and must not end up on newer content.
  if (
    attributes &&
    (await (await context.cluster()).stat(source.name, operationOptions(context))).file.version !== source.version
  )
    throw new QuorumError({ code: "precondition_failed", message: `${source.name} has changed since it was listed` });
  const { file } = await copyRemote(context, {
    from: source.name,
    to,
    meter,
    options: { ...ifUnchanged(target), ...(attributes && { attributes }) },
    judgement,
  });
  if (!attributes) await noteCopied(context, file, followSource(source.name, { source: file.attributes }).attributes);
}

async function send(
  context: Context,
  { source, target, to, meter, preserve }: Omit<Copy, "isLocal" | "judgement"> & { source: LocalTreeFile },
): Promise<void> {
  const { path } = source;
  parseFileName(to);
  const options = ifUnchanged(target);
  // Always resume an interrupted upload: it was sending the same file to the same name.
  const { isOutdated } = await upload(context, { path, name: to, meter, options, preserve, resume: true });
  // The earlier upload had taken effect after all, and was overwritten before this command listed the target.
  if (isOutdated) await upload(context, { path, name: to, meter, options, preserve, resume: false });
}

async function remove(context: Context, options: Mirror, file: TreeFile): Promise<void> {
  const { isDryRun, onAction, target } = options;
  if (isDryRun) return onAction({ action: "delete", to: addressOf(file), bytes: file.size });
  if (file.kind === "local") {
    if (target.kind === "local") await removeLocal(target.root, file);
  } else {
    await removeRemote(context, file);
  }
  await onAction({ action: "delete", to: addressOf(file), bytes: file.size });
}

async function removeRemote(context: Context, { name, version }: RemoteTreeFile): Promise<void> {
  const cluster = await context.cluster();
  // Another client may have deleted it already.
  await cluster.delete(name, { ...operationOptions(context), ifVersion: version }).catch(ignore("not_found"));
}

/** The condition that nobody has touched the target since it was listed. */
function ifUnchanged(target: TreeFile | undefined): { readonly ifVersion: number } | { readonly ifAbsent: true } {
  return target?.kind === "remote" ? { ifVersion: target.version } : { ifAbsent: true };
}

function verbOf(source: TreeFile, target: Side): "upload" | "download" | "copy" {
  if (source.kind === "local") return "upload";
  return target.kind === "local" ? "download" : "copy";
}

function addressOf(file: TreeFile): string {
  return file.kind === "local" ? file.path : file.name;
}
