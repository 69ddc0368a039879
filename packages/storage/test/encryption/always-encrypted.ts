/** Replaces `@quorumfs/storage` in all tests under `QUORUMFS_TEST_ENCRYPTED=1`, so that every store is encrypted. */
import { testKeys } from "@quorumfs/test-support/test-keys";
import { type ContentFilesOptions, openContentFiles as openFiles } from "../../src/adapters/content-files.js";
import { type LmdbDiskOptions, openLmdbDisk as openDisk } from "../../src/adapters/lmdb-disk.js";

export * from "../../src/index.js";

export function openLmdbDisk(options: LmdbDiskOptions): ReturnType<typeof openDisk> {
  return openDisk({ ...options, keys: testKeys() });
}

export function openContentFiles(options: ContentFilesOptions): ReturnType<typeof openFiles> {
  return openFiles({ ...options, keys: testKeys() });
}
