import type { QuorumFs } from "@quorumfs/client";
import type { FolderSizes } from "../api/index.js";

/** Counting this many files takes about a second. The limit protects the SuperNode, which runs in the same process. */
const filesMax = 250_000;
const foldersShown = 8;

/** Adds up the files below a prefix, grouped by its direct subfolders. */
export async function folderSizes(
  client: QuorumFs,
  query: { readonly bucket: string; readonly prefix: string; readonly signal: AbortSignal },
): Promise<FolderSizes> {
  const { prefix } = query;
  const sums = new Map<string, { path: string; files: number; bytes: number }>();
  const state = client.state({ ...query, limit: filesMax });
  for await (const file of state) {
    const path = file.path.slice(0, file.path.indexOf("/", prefix.length) + 1) || prefix;
    const sum = sums.getOrInsert(path, { path, files: 0, bytes: 0 });
    sum.files += 1;
    sum.bytes += file.size;
  }
  const { files = 0, bytes = 0, unreachable = [] } = state.summary ?? {};
  const folders = [...sums.values()].sort((a, b) => b.bytes - a.bytes).slice(0, foldersShown);
  return {
    folders,
    files,
    bytes,
    isComplete: state.next === undefined,
    ...(unreachable.length > 0 && { unreachable }),
  };
}
