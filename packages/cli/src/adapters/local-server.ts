/** What a command can know because it runs beside a server, and has that server's variables. */
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import { join } from "node:path";
import { type GatewayInfo, logIn, type Login, type QuorumFs } from "@quorumfs/client";
import { addressOf, isLoopback, type KeyPair, QuorumError } from "@quorumfs/core";
import { DiskKey, outerAddress } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { readTextFile } from "@quorumfs/service/settings";
import type { ClusterAddress, Environment } from "../settings.js";
import { loginFileInUse } from "./logins.js";
import { ProvenAuthority } from "./proven-authority.js";

/** This machine answers at once, unless a firewall drops the connection. */
const probeTimeoutMs = 1000;
const defaultRoot = { accessKey: "minioadmin", secretKey: "minioadmin" };

/**
 * Finds the server on this machine. With `--host` or `--peers`, it does not listen on 127.0.0.1.
 *
 * @returns undefined without a server's variables; `QUORUMFS_PORT` is not enough, since other programs take it too
 */
export async function localServerAddress(environment: Environment): Promise<ClusterAddress | undefined> {
  const names = ["MINIO_ROOT_USER", "MINIO_ROOT_USER_FILE", "QUORUMFS_SECRET_FILE"];
  if (!names.some((name) => environment[name])) return undefined;
  const given = Number(environment["QUORUMFS_PORT"]);
  const port = Number.isInteger(given) && given > 0 && given < 2 ** 16 ? given : 7000;
  for (const host of new Set(["127.0.0.1", ...ownAddresses()])) {
    if (await isListening(host, port)) return { endpoints: [addressOf(host, port)] };
  }
  return { endpoints: [addressOf("127.0.0.1", port)] };
}

function ownAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((all = []) =>
    all.flatMap((one) => (one.scopeid ? [] : one.address)),
  );
}

function isListening(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port });
  return once(socket, "connect", { signal: AbortSignal.timeout(probeTimeoutMs) })
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

function isOnThisMachine(endpoint: string): boolean {
  const host = endpoint.replaceAll(/^\[|\]?:\d+$/g, "");
  return isLoopback(host) || ownAddresses().includes(host);
}

/** Undefined if the cluster is on another machine, or the user has a login of their own. */
function endpointForServerKey(address: ClusterAddress, environment: Environment): string | undefined {
  return loginFileInUse(address, environment) === undefined ? address.endpoints.find(isOnThisMachine) : undefined;
}

type ConnectWith = (login: Login) => Promise<QuorumFs>;

/**
 * Connects with the login that {@link connectWithServerKey} has made for an earlier command.
 *
 * @returns undefined if there is none, or if it fails, as after the cluster or the key has been replaced
 */
export async function connectAsBefore(
  address: ClusterAddress,
  environment: Environment,
  connectWith: ConnectWith,
): Promise<QuorumFs | undefined> {
  const endpoint = endpointForServerKey(address, environment);
  if (endpoint === undefined) return undefined;
  const proven = new ProvenAuthority(endpoint, environment);
  const login = await proven.recall(async () => (await serverKeyIn(environment)) ?? imageKeyIn(environment));
  if (!login) return undefined;
  const client = await connectWith(login).catch(() => undefined);
  if (!client || client.buckets.areEncrypted("some")) proven.forget();
  return client;
}

/**
 * Connects with the key in the server's variables, and does not store that key.
 *
 * @returns undefined if there is no such key, the cluster is on another machine, or the user has a login of their own
 */
export async function connectWithServerKey(
  address: ClusterAddress,
  environment: Environment,
  connectWith: ConnectWith,
): Promise<QuorumFs | undefined> {
  const endpoint = endpointForServerKey(address, environment);
  if (endpoint === undefined) return undefined;
  const login = await serverLogin(endpoint, environment);
  if (!login) return undefined;
  const client = await connectWith(login);
  const proven = new ProvenAuthority(endpoint, environment);
  if (client.buckets.areEncrypted("some")) proven.forget();
  else await proven.remember(login, login.key);
  return client;
}

async function serverLogin(
  endpoint: string,
  environment: Environment,
): Promise<(Login & { readonly key: KeyPair }) | undefined> {
  const logInWith = async (key: KeyPair) => ({ ...(await logIn(endpoint, key)), key });
  try {
    const key = await serverKeyIn(environment);
    if (key) return await logInWith(key);
    const imageKey = imageKeyIn(environment);
    // If the server has another root user, the first refusal stands.
    return imageKey && (await logInWith(imageKey).catch(() => undefined));
  } catch (thrown) {
    // They may be meant for another program, such as a MinIO on this machine.
    const cause = QuorumError.from(thrown);
    const message = `run \`quorumfs login\`, since the key in the MINIO_ or QUORUMFS_ variables does not work: ${cause.message}`;
    throw new QuorumError({ code: "permission_denied", message, cause });
  }
}

/** In our image, no variables mean that `server DIR` has the default root user. */
function imageKeyIn(environment: Environment): KeyPair | undefined {
  return environment["QUORUMFS_IMAGE_VOLUMES"] ? defaultRoot : undefined;
}

async function serverKeyIn(environment: Environment): Promise<KeyPair | undefined> {
  const read = (name: string): string | undefined => {
    const file = environment[`${name}_FILE`];
    const path = file && [file, join("/run/secrets", file)].find((one) => existsSync(one));
    return path ? readTextFile(path).trim() : environment[name];
  };
  const pairOf = (...names: readonly [string, string]): KeyPair | undefined => {
    const [accessKey, secretKey] = names.map(read);
    return accessKey && secretKey ? { accessKey, secretKey } : undefined;
  };
  const {
    QUORUMFS_SECRET_FILE: file,
    QUORUMFS_DATA_DIR: directory,
    QUORUMFS_IMAGE_VOLUMES: volumes = "",
  } = environment;
  // In our image, the data directory moves to whichever volume is mounted.
  const moved = volumes.split(",").map((volume) => volume && join(volume, "_quorumfs"));
  const kept = [directory, ...moved].flatMap((one) => (one ? join(one, "secret") : []));
  const secretFile = (file ? [file] : kept).find((one) => existsSync(one));
  return (
    pairOf("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD") ??
    pairOf("MINIO_ACCESS_KEY", "MINIO_SECRET_KEY") ??
    (secretFile ? await keyOfSecret(secretFile, environment) : pairOf("QUORUMFS_ACCESS_KEY", "QUORUMFS_SECRET_KEY"))
  );
}

async function keyOfSecret(path: string, environment: Environment): Promise<KeyPair> {
  return ClusterSecret.read(path, await DiskKey.forText(readFileSync(path, "utf8"), environment)).key;
}

/** A gateway that listens on all addresses of this machine may know only 127.0.0.1, which is of no use to others. */
export function urlForOthers({ address, url, listensEverywhere }: GatewayInfo): string {
  const port = /^http:\/\/127\.0\.0\.1:(\d+)$/.exec(url)?.[1];
  const host = listensEverywhere && address === `${hostname()}:${port}` ? outerAddress() : undefined;
  return host ? `http://${host}:${port}` : url;
}

export function isLocalUrl(url: string): boolean {
  return isLoopback(new URL(url).hostname);
}
