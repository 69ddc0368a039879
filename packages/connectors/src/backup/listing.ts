import type { BucketInfo, FileInfo, ListOptions, QuorumFs } from "@quorumfs/client";
import { type History, historiesOf } from "./format.js";

export type ListedFile = FileInfo & { readonly isDeleteMarker?: boolean; readonly sequence?: number };

/** The files of a bucket with their versions, oldest first. Holds one file's history in memory. */
export async function* listHistories(
  cluster: QuorumFs,
  { name, versioning }: Pick<BucketInfo, "name" | "versioning">,
  options: ListOptions,
): AsyncGenerator<History<ListedFile>> {
  async function* listFiles(): AsyncGenerator<ListedFile> {
    for await (const entry of versioning ? cluster.versions(name, options) : cluster.list(name, options)) {
      if (entry.kind !== "prefix") yield entry;
    }
  }
  for await (const { path, versions } of historiesOf(listFiles())) yield { path, versions: versions.toReversed() };
}
