import type { QuorumError } from "@quorumfs/core";

/** Tells one state of a local file from every other. */
export interface FileStamp {
  readonly device: number;
  readonly inode: number;
  /** Undefined for a pipe or a device. */
  readonly size: number | undefined;
  readonly modifiedMs: number;
  /** The ctime. */
  readonly changedMs: number;
}

export interface LocalFile extends FileStamp {
  readonly path: string;
  /** Where it goes below the target, with slashes: `css/main.css`. */
  readonly relative: string;
  readonly mode: number;
}

/** What a search for files has found that is not a regular file, or not accessible. */
export interface ProblemEntry {
  readonly kind: "problem";
  /** Undefined if the name is unknown or not valid UTF-8. */
  readonly relative: string | undefined;
  readonly problem: QuorumError;
  /** A socket, pipe or device, which can never be uploaded. */
  readonly isSpecial?: boolean;
}

export type LocalEntry = { readonly kind: "file"; readonly file: LocalFile } | ProblemEntry;

/** How to treat symbolic links in directories. */
export type Links = (typeof linksChoices)[number];

/** The values of `--links`: report an error, use the link's target, or ignore the link. */
export const linksChoices = ["refuse", "follow", "skip"] as const;

export const linksOption = {
  choices: linksChoices,
  default: "refuse" as const,
  describe: "Symbolic links in directories: report an error, follow them, or skip them",
  requiresArg: true,
};
