import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { invalidArgument, QuorumError, unlessThrown } from "@quorumfs/core";
import { DiskKey, lockFile, LockHeld, privateFile } from "@quorumfs/platform";
import { formatLogin, type Login, parseLogin } from "@quorumfs/security";
import type { LoginUpdate } from "../login-renewal.js";

/** Longer than a renewal can take. */
const lockAttemptsMax = 250;
const lockPauseMs = 100;

/** Undefined for a user without a home directory, such as a container's uid that is not in /etc/passwd. */
function configDirectory(): string | undefined {
  if (process.env["XDG_CONFIG_HOME"]) return process.env["XDG_CONFIG_HOME"];
  const home = unlessThrown(homedir);
  return home ? join(home, ".config") : undefined;
}

/**
 * The path of the login file for a SuperNode. Only this user can read it.
 *
 * @throws QuorumError `invalid_argument`: the user has no home directory
 */
export function loginPath(endpoint: string): string {
  const config = configDirectory();
  if (config === undefined) {
    throw invalidArgument(
      "there is no place to store logins; set HOME or XDG_CONFIG_HOME, or name a login file in QUORUMFS_LOGIN",
    );
  }
  return join(config, "quorumfs", "logins", `${endpoint.replaceAll(/[^A-Za-z0-9.-]/g, "_")}.json`);
}

export interface StoredLogin {
  readonly login: Login;
  /** The login file's path, for error messages. */
  readonly path: string;
}

/**
 * The login that `quorumfs login` stored for one of the endpoints, or the one in the file named by QUORUMFS_LOGIN.
 *
 * @throws QuorumError `invalid_argument` if the file is damaged
 */
export async function storedLogin(endpoints: readonly string[]): Promise<StoredLogin | undefined> {
  const explicitPath = process.env["QUORUMFS_LOGIN"];
  for (const path of explicitPath ? [explicitPath] : storedPaths(endpoints)) {
    const login = await readLoginFile(path);
    if (login) return { login, path };
  }
  return undefined;
}

/** @returns undefined if there is no such file */
async function readLoginFile(path: string): Promise<Login | undefined> {
  const text = await privateFile(path, { isUsers: true }).read();
  if (text === undefined) return undefined;
  const diskKey = await DiskKey.forText(text, process.env);
  return parseLogin(diskKey.decrypt(text, path), path);
}

/** With the variables of a server that encrypts, as in its container, the login is encrypted with the server's key. */
async function writeLoginFile(path: string, login: Login): Promise<void> {
  await privateFile(path).write((await DiskKey.inEnvironment(process.env)).encrypt(formatLogin(login)));
}

/** A user who has no home directory, or cannot enter it, has no logins and can still use a cluster without TLS. */
function storedPaths(endpoints: readonly string[]): readonly string[] {
  return configDirectory() === undefined ? [] : endpoints.map(loginPath).filter((path) => existsSync(path));
}

/** Stores a login for each of its endpoints. @returns the paths written */
export async function storeLogin(login: Login): Promise<readonly string[]> {
  const paths = login.endpoints.map(loginPath);
  for (const path of paths) await writeLoginFile(path, login);
  return paths;
}

/** Keeps a renewed login in the file that it came from, and in those of the cluster's other SuperNodes. */
export function loginUpdateAt(path: string): LoginUpdate {
  const file = resolve(path);
  const isStored = configDirectory() !== undefined && dirname(file) === dirname(loginPath(""));
  return async (renew) => {
    const unlock = await lock(`${isStored ? dirname(file) : file}.lock`);
    try {
      const stored = await readLoginFile(path);
      if (!stored) throw new QuorumError({ code: "permission_denied", message: "you have logged out" });
      const login = await renew(stored);
      await writeLoginFile(file, login);
      if (isStored) await storeLogin(login);
      return login;
    } finally {
      unlock();
    }
  };
}

async function lock(path: string): Promise<() => void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return lockFile(path);
    } catch (thrown) {
      if (!(thrown instanceof LockHeld) || attempt === lockAttemptsMax) throw thrown;
      await setTimeout(lockPauseMs);
    }
  }
}

/** @returns whether there was a login to remove */
export async function removeLogin(endpoint: string): Promise<boolean> {
  const [path] = storedPaths([endpoint]);
  if (path !== undefined) await rm(path, { force: true });
  return path !== undefined;
}
