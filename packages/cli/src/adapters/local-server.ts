/** What a command can know because it runs beside a server, and has that server's variables. */
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { type GatewayInfo, logIn, type Login } from "@quorumfs/client";
import { addressOf, isLoopback, type KeyPair, QuorumError } from "@quorumfs/core";
import { outerAddress } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { readTextFile } from "@quorumfs/service/settings";
import type { ClusterAddress, Environment } from "../settings.js";
import { loginFileInUse } from "./logins.js";

/** Other programs take `QUORUMFS_PORT` too, so it counts only together with a root user. */
export function localServerAddress(environment: Environment): ClusterAddress | undefined {
  const { QUORUMFS_PORT: port = "", MINIO_ROOT_USER, MINIO_ROOT_USER_FILE } = environment;
  if (!/^\d+$/.test(port) || !(MINIO_ROOT_USER || MINIO_ROOT_USER_FILE)) return undefined;
  return { endpoints: [addressOf("127.0.0.1", Number(port))] };
}

/**
 * Logs in with the key in the server's variables, and stores nothing.
 *
 * @returns undefined if there is no such key, the cluster is on another machine, or the user has a login of their own
 */
export async function localServerLogin(address: ClusterAddress, environment: Environment): Promise<Login | undefined> {
  const endpoint = address.endpoints.find((one) => isLoopback(one.replace(/:\d+$/, "")));
  if (endpoint === undefined || loginFileInUse(address, environment) !== undefined) return undefined;
  try {
    const key = serverKeyIn(environment);
    return key && (await logIn(endpoint, key));
  } catch (thrown) {
    // They may be meant for another program, such as a MinIO on this machine.
    const cause = QuorumError.from(thrown);
    const message = `run \`quorumfs login\`, since the key in the MINIO_ or QUORUMFS_ variables does not work: ${cause.message}`;
    throw new QuorumError({ code: "permission_denied", message, cause });
  }
}

function serverKeyIn(environment: Environment): KeyPair | undefined {
  const read = (name: string): string | undefined => {
    const file = environment[`${name}_FILE`];
    const path = file && [file, join("/run/secrets", file)].find((one) => existsSync(one));
    return path ? readTextFile(path).trim() : environment[name];
  };
  const pairOf = (...names: readonly [string, string]): KeyPair | undefined => {
    const [accessKey, secretKey] = names.map(read);
    return accessKey && secretKey ? { accessKey, secretKey } : undefined;
  };
  const { QUORUMFS_SECRET_FILE: file, QUORUMFS_DATA_DIR: directory } = environment;
  const secretFile = file || (directory && join(directory, "secret"));
  return (
    pairOf("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD") ??
    pairOf("MINIO_ACCESS_KEY", "MINIO_SECRET_KEY") ??
    (secretFile && existsSync(secretFile)
      ? ClusterSecret.read(secretFile).key
      : pairOf("QUORUMFS_ACCESS_KEY", "QUORUMFS_SECRET_KEY"))
  );
}

/** A gateway that listens on all addresses of this machine may know only 127.0.0.1, which is of no use to others. */
export function urlForOthers({ address, url, listensEverywhere }: GatewayInfo): string {
  const port = /^http:\/\/127\.0\.0\.1:(\d+)$/.exec(url)?.[1];
  const host = listensEverywhere && address === `${hostname()}:${port}` ? outerAddress() : undefined;
  return host ? `http://${host}:${port}` : url;
}
