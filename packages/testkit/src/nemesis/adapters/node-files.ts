/** Reads and changes the nodes' files from outside their processes. */
import { randomBytes } from "node:crypto";
import { cp, mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type Login, parseLogin } from "@quorumfs/client";
import { removeDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";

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

/** Writes a new secret for `--secret-file`. */
export async function writeSecret(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, ClusterSecret.generate(systemRandom()), { mode: 0o600 });
}

/** Whether any log in this directory has this text. */
export async function isLogged(logDirectory: string, text: string): Promise<boolean> {
  const logs = await Promise.all((await readdir(logDirectory)).map((name) => readFile(join(logDirectory, name))));
  return logs.some((log) => log.includes(text));
}

export async function isEmptyDirectory(directory: string): Promise<boolean> {
  return (await readdir(directory)).length === 0;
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

/**
 * Copies a directory's contents into another directory, which may exist. Sockets are left out, since they
 * belong to the processes of one boot.
 */
export async function copyContents(from: string, to: string): Promise<void> {
  const filter = (path: string) => basename(path) !== "sockets";
  await cp(from, to, { recursive: true, preserveTimestamps: true, filter });
}
