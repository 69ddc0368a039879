/** Reads one file from a backup, without a cluster. */
import {
  type ByteSource,
  comparePaths,
  corrupt,
  gapOfFile,
  gapsOverlap,
  hasEnvelope,
  QuorumError,
} from "@quorumfs/core";
import { chooseSnapshot } from "./choose-snapshot.js";
import { readContents } from "./content.js";
import { Repository } from "./repository.js";
import type { BackupRun } from "./run.js";
import { ContentKey, keyRefusal, openedContent } from "./sealed-content.js";

interface ExtractOptions {
  /** The id of the snapshot. Default: the newest that has the bucket, unless that is in doubt. */
  readonly snapshot: string | undefined;
  readonly bucket: string;
  readonly path: string;
  readonly secretsKey: Uint8Array | undefined;
  /** Gets the version that was current. It ends with a QuorumError `corrupt` if its bytes are damaged. */
  readonly write: (content: ByteSource) => Promise<void>;
}

/** @throws QuorumError `not_found`, `corrupt`, or `precondition_failed` for an encrypted object */
export async function extractFile(
  run: BackupRun,
  options: ExtractOptions,
): Promise<{ snapshot: string; name: string; size: number }> {
  const { bucket, path, write } = options;
  const name = `${bucket}/${path}`;
  const repository = await Repository.open(run.backend);
  const { id, snapshot } = await chooseSnapshot(repository, { id: options.snapshot, bucket });
  const saved = snapshot.buckets.find((one) => one.name === bucket);
  const page = saved?.pages.find(({ first, last }) => comparePaths(first, path) <= 0 && comparePaths(path, last) <= 0);
  const entry = page && (await repository.readPage(page)).findLast((version) => version.path === path);
  const advice = "choose another with --snapshot";
  if (!entry && saved?.gaps?.some((gap) => gapsOverlap(gap, gapOfFile(path))))
    throw corrupt(`${name} may have been lost before snapshot ${id} was made; ${advice}`);
  if (!entry || entry.deleteMarker) {
    throw new QuorumError({ code: "not_found", message: `snapshot ${id} has no file ${name}; ${advice}` });
  }
  if (entry.error !== undefined) throw corrupt(`${name} was unreadable when snapshot ${id} was made; ${advice}`);
  if (hasEnvelope(entry)) {
    const message = `${name} is encrypted, and no backup has its key; use \`quorumfs backup restore\``;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  const key = options.secretsKey && new ContentKey(options.secretsKey);
  const refusal = keyRefusal(entry, key);
  if (refusal) throw new QuorumError({ code: "precondition_failed", message: `${name}: ${refusal.message}` });
  run.progress.totalBytes = entry.size;
  await readContents(run, [entry], { act: (_entry, content) => write(openedContent(entry, content, key)) });
  return { snapshot: id, name, size: entry.size };
}
