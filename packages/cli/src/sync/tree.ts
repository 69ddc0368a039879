import type { LocalFile, ProblemEntry } from "../transfer/local-file.js";

/** Files below a local directory, or below a path in a bucket. */
export type Side =
  /** Absolute or relative to the process's directory. */
  | { readonly kind: "local"; readonly root: string }
  /** `prefix` is empty or ends with a slash. */
  | { readonly kind: "remote"; readonly bucket: string; readonly prefix: string };

export type LocalTreeFile = LocalFile & { readonly kind: "local"; readonly size: number };

export type RemoteTreeFile = {
  readonly kind: "remote";
  readonly relative: string;
  /** `bucket/path`. */
  readonly name: string;
  readonly size: number;
  readonly etag: string;
  readonly version: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly hasHiddenAttributes?: true | undefined;
};

export type TreeFile = LocalTreeFile | RemoteTreeFile;

export type TreeEntry = { readonly kind: "file"; readonly file: TreeFile } | ProblemEntry;
