import { invalidArgument, parseFileName, QuorumError } from "@quorumfs/core";
import type { Context } from "../context.js";
import {
  directoryOf,
  findEach,
  isLocalPath,
  type SelectOptions,
  type Selection,
  selectRemote,
  splitRemote,
} from "./remote-files.js";

export interface PlannedCopy {
  readonly from: string;
  readonly to: string;
  /** Undefined for a file that was named rather than listed. */
  readonly size: number | undefined;
}

export interface CopyPlan {
  /** Whether the sources can match more than one file. */
  readonly isMany: boolean;
  /** Each file, or the reason why it cannot be copied. */
  readonly copies: AsyncIterable<PlannedCopy | QuorumError>;
}

/**
 * Works out which file gets which name. No target is also a source, and no two files get the same target: either
 * would let a move lose a file.
 *
 * @param operands the sources, then the target
 * @throws QuorumError `invalid_argument`
 */
export function planCopies(context: Context, operands: readonly string[], options: SelectOptions): CopyPlan {
  const target = operands.at(-1);
  if (target === undefined || operands.length < 2)
    throw invalidArgument("give a source and a target, each as BUCKET/PATH");
  const local = operands.find(isLocalPath);
  if (local !== undefined) throw invalidArgument(`${local} is a local path; upload with put, download with get`);
  const sources = operands.slice(0, -1).map((source) => selectRemote(source, options));
  const isMany = sources.length > 1 || sources.some((source) => source.isMany);
  const { bucket, rest } = splitRemote(target);
  const directory = `${bucket}/${directoryOf(rest)}`;
  // Whether the files go into `directory` under their own names. Otherwise the target is the one file's new name.
  // `rest === directoryOf(rest)` holds if the target is a whole bucket or ends with a slash.
  const keepsNames = isMany || (!options.literal && rest === directoryOf(rest));
  for (const source of sources) {
    if (source.isMany && !source.glob && selects(source, directory)) {
      throw invalidArgument(`the target ${target} is inside the source ${source.argument}`);
    }
    if (!source.isMany && parseFileName(source.name).path.endsWith("/") && keepsNames) {
      throw invalidArgument(
        `${source.name} ends with a slash; add -r for everything under it or, for just this file, give its whole new name and add --literal`,
      );
    }
  }

  async function* copies(): AsyncGenerator<PlannedCopy | QuorumError> {
    // Only several sources can produce duplicate target names.
    const usedTargets = sources.length > 1 ? new Set<string>() : undefined;
    for await (const file of findEach(context, sources, options)) {
      if (file instanceof QuorumError) {
        yield file;
        continue;
      }
      const { name: from, relative, size } = file;
      // Skip the marker of the source directory itself if the target is a whole bucket, which cannot have a marker.
      if (relative === "" && rest === "" && size === 0) continue;
      const to = keepsNames ? directory + relative : `${bucket}/${rest}`;
      if (from === to) yield invalidArgument(`${from} is both source and target`);
      else if (sources.some((source) => selects(source, to)))
        yield invalidArgument(`skipped ${from}: its target ${to} is among the sources`);
      else if (usedTargets?.has(to))
        yield invalidArgument(`skipped ${from}: another source has already taken the name ${to}`);
      else yield { from, to, size };
      usedTargets?.add(to);
    }
  }
  return { isMany, copies: copies() };
}

/** Whether `file` is the source's one file, matches its pattern, or lies below its directory. */
function selects({ name, glob, isMany }: Selection, file: string): boolean {
  if (!isMany) return name === file;
  const [source, { bucket, rest }] = [splitRemote(name), splitRemote(file)];
  return bucket === source.bucket && (glob ? glob.matches(rest) : rest.startsWith(directoryOf(source.rest)));
}
