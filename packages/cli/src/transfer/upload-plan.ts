/** Works out which local files `put` uploads, and the name that each gets in the cluster. */
import { invalidArgument, parseFileName, QuorumError } from "@quorumfs/core";
import { findLocal, isDirectory, kindOfLocal } from "../adapters/find-local.js";
import type { Links, LocalEntry, LocalFile } from "./local-file.js";
import { directoryOf, splitRemote } from "./remote-files.js";
import type { PathFilter } from "./path-filter.js";

/** One file that is to be sent, or why it cannot be. */
export type UploadItem =
  /** An undefined `path` means standard input. */
  | {
      readonly kind: "file";
      readonly path: string | undefined;
      readonly name: string;
      readonly size: number | undefined;
    }
  | { readonly kind: "problem"; readonly problem: QuorumError };

export interface UploadPlan {
  readonly sources: readonly string[];
  /** `BUCKET`, `BUCKET/PATH` or `BUCKET/PATH/`. */
  readonly target: string;
  /** The source is a single file, not a directory or a pattern. */
  readonly isSingle: boolean;
  /** The target is the file's full name, even if it looks like a directory. */
  readonly isLiteral: boolean;
  readonly find: { readonly recursive: boolean; readonly links: Links };
  /** Each directory may have its own ignore file. */
  readonly filterFor: (directory: string | undefined) => Promise<PathFilter>;
}

/** Whether the sources are a single file, not a directory or a pattern. @throws QuorumError `not_found` */
export async function isOneFile(sources: readonly string[]): Promise<boolean> {
  const [source] = sources;
  if (source === undefined || sources.length > 1) return false;
  return source === "-" || (await kindOfLocal(source)) === "file";
}

/** Yields each file with its target name. Directories are scanned while their first files are uploading. */
export async function* uploadsOf({
  sources,
  target,
  isSingle,
  isLiteral,
  ...search
}: UploadPlan): AsyncGenerator<UploadItem, void, undefined> {
  const { bucket, rest } = splitRemote(target);
  const keepsName = !isLiteral && (rest === "" || rest.endsWith("/"));
  const nameOf = ({ relative }: LocalFile): string =>
    isSingle && !keepsName ? target : `${bucket}/${directoryOf(rest)}${relative}`;
  // Only several sources can produce duplicate target names.
  const names = sources.length > 1 ? new Set<string>() : undefined;
  for (const source of sources) {
    if (source === "-") {
      if (!isSingle || keepsName) {
        throw invalidArgument(
          "standard input must be the only source and needs a full target name: quorumfs put - BUCKET/PATH",
        );
      }
      yield itemOf(undefined, target);
      continue;
    }
    for await (const entry of entriesOf(source, search)) {
      if (entry.kind === "problem") {
        yield entry;
        continue;
      }
      const name = nameOf(entry.file);
      if (names?.has(name)) yield duplicateName(entry.file, name);
      else yield itemOf(entry.file, name);
      names?.add(name);
    }
  }
}

/** A missing source yields a problem and does not stop the others. */
async function* entriesOf(
  source: string,
  { find, filterFor }: Pick<UploadPlan, "find" | "filterFor">,
): AsyncGenerator<LocalEntry, void, undefined> {
  try {
    const filter = await filterFor((await isDirectory(source)) ? source : undefined);
    yield* findLocal(source, { ...find, filter });
  } catch (thrown) {
    yield { kind: "problem", relative: undefined, problem: QuorumError.from(thrown) };
  }
}

function itemOf(file: LocalFile | undefined, name: string): UploadItem {
  try {
    parseFileName(name);
    return { kind: "file", path: file?.path, name, size: file?.size };
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    return {
      kind: "problem",
      problem: new QuorumError({ code, message: file ? `${file.path}: ${message}` : message, cause: thrown }),
    };
  }
}

function duplicateName({ path }: LocalFile, name: string): UploadItem {
  return {
    kind: "problem",
    problem: invalidArgument(`${path} was not uploaded: another source has already taken the name ${name}`),
  };
}
