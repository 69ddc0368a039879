/**
 * LMDB needs shared memory mappings of its files. Some file systems have none, and lmdb-js then crashes without a
 * message. Node.js cannot map a file itself, so a child process tries it with an empty store.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { invalidArgument } from "@quorumfs/core";

/** By magic number, the file systems whose mount options decide. All others are spared the child process. */
const remedies: ReadonlyMap<number, string> = new Map([
  [0x65735546, "mount mergerfs with cache.files=partial, and any other FUSE file system without direct_io"],
  [0x01021997, "mount 9p with cache=mmap"],
]);

const trial = "require(process.argv[1]).open({ path: process.argv[2], noSubdir: false, overlappingSync: false })";
const trialTimeoutMs = 30_000;
/** More than an empty store takes. */
const trialBytes = 256 * 1024;

/**
 * @param directory of a store; the caller must hold its lock
 * @throws QuorumError `invalid_argument`
 */
export function requireSharedMappings(directory: string): void {
  const remedy = remedies.get(statfsSync(directory).type);
  if (remedy === undefined || !crashesIn(join(directory, "mapping-trial"))) return;
  throw invalidArgument(
    `the file system of ${directory} has no shared memory mappings (mmap), which the store needs; ${remedy}`,
  );
}

function crashesIn(directory: string): boolean {
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  remove();
  try {
    mkdirSync(directory);
    const args = ["--eval", trial, createRequire(import.meta.url).resolve("lmdb"), directory];
    const { signal } = spawnSync(process.execPath, args, { cwd: directory, stdio: "ignore", timeout: trialTimeoutMs });
    if (signal !== "SIGSEGV" && signal !== "SIGABRT" && signal !== "SIGBUS") return false;
    writeFileSync(join(directory, "room"), new Uint8Array(trialBytes), { flush: true });
    return true;
  } catch {
    // On a full volume the trial fails too, but an existing store opens.
    return false;
  } finally {
    remove();
  }
}
