import type { FileChange, QuorumFs, WatchOptions } from "@quorumfs/client";

/** Collects all changes from a cursor up to now. */
export async function changesSince(
  client: QuorumFs,
  bucket: string,
  options: WatchOptions,
): Promise<{ readonly changes: readonly FileChange[]; readonly lines: readonly string[]; readonly cursor: string }> {
  const changes: FileChange[] = [];
  let cursor = "";
  for await (const batch of client.watch(bucket, { ...options, follow: false }).batches()) {
    changes.push(...batch.changes);
    ({ cursor } = batch);
  }
  return { changes, lines: changes.map(({ type, path }) => `${type} ${path}`).sort(), cursor };
}
