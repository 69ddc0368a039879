/** Reads and changes the nodes' files from outside their processes. */
import { randomBytes } from "node:crypto";
import { cp, mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Login, parseLogin } from "@quorumfs/client";
import { removeDirectory } from "@quorumfs/local-cluster";

/** Reads the login that the first SuperNode of a cluster with TLS has written. */
export async function readAdminLogin(superNodeDirectory: string): Promise<Login> {
  const path = join(superNodeDirectory, "admin-login.json");
  return parseLogin(await readFile(path, "utf8"), path);
}

/** Writes a new key for `--encrypt-with`. */
export async function writeEncryptionKey(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, randomBytes(32).toString("hex"), { mode: 0o600 });
}

/** Deletes a directory's contents. Keeps the directory itself, which may be a mount point. */
export async function emptyDirectory(directory: string): Promise<void> {
  for (const name of await readdir(directory)) await removeDirectory(join(directory, name));
}

/** Creates a directory that `--disks` accepts as a new disk. @param token for a cluster with TLS */
export async function insertDisk(path: string, token = ""): Promise<void> {
  await mkdir(path, { recursive: true });
  await writeFile(join(path, "join"), token, { mode: 0o600 });
}

/** Simulates pulling a disk of `--disks`: removes its path atomically, and then deletes its data. */
export async function pullDisk(path: string): Promise<void> {
  await rename(path, `${path}.pulled`);
  await removeDirectory(`${path}.pulled`);
}

/** Copies a directory's contents into another directory, which may exist. */
export async function copyContents(from: string, to: string): Promise<void> {
  await cp(from, to, { recursive: true, preserveTimestamps: true });
}
