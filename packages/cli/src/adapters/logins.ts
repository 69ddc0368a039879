/**
 * Keeps the stored logins and the contexts consistent with each other.
 *
 * The SDK finds a login by the address of a SuperNode, so a cluster's login is stored once for each of its SuperNodes.
 * A context with the same addresses makes that cluster the default of the command line.
 */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  type ConnectOptions,
  type Login,
  loginPath,
  loginUpdateAt,
  parseLogin,
  type QuorumFs,
  removeLogin,
  RenewedLogin,
  storeLogin,
} from "@quorumfs/client";
import { type Log, silentLog } from "@quorumfs/core";
import { DiskKey, privateFile } from "@quorumfs/platform";
import type { Context } from "../context.js";
import type { ClusterAddress, Environment } from "../settings.js";
import { cacheDirectory, canStoreContexts, type NamedCluster, readContexts, writeContexts } from "./context-file.js";
import { withWriteError } from "./part-file.js";
import { readSecretFile } from "./read-text.js";

interface LoginFileOptions extends Pick<Context, "terminal" | "clock" | "environment"> {
  /** The value of `--encrypt-with`. */
  readonly keySource?: string | undefined;
}

type Cluster = Pick<Login, "clusterId" | "endpoints">;

/**
 * Stores a login, and removes earlier ones for the same cluster at any address.
 *
 * @returns the files that were written
 */
export async function saveLogin(login: Login): Promise<readonly string[]> {
  const files = await withWriteError(loginsDirectory(), () => storeLogin(login));
  await removeLogins(login, { except: files });
  return files;
}

/**
 * Makes the cluster the current context. Reuses a context that the user has added for it, or else adds one named after
 * its id.
 *
 * @returns the name of the context; undefined if the user has no place to store contexts
 */
export async function useCluster(cluster: Cluster, environment: Environment): Promise<string | undefined> {
  if (!canStoreContexts(environment)) return undefined;
  const { endpoints } = cluster;
  const { contexts, current } = await readContexts(environment);
  const matchingContexts = contexts.filter(
    (context) => context.loginFile === undefined && context.endpoints.some((one) => endpoints.includes(one)),
  );
  const addedByUser = matchingContexts.filter((context) => !isAddedByLogin(context));
  const reusedContext = addedByUser.find((context) => context.name === current) ?? addedByUser[0];
  const name = reusedContext?.name ?? contextName(cluster);
  // Drop contexts that an earlier login added for these addresses, even for another cluster: they are outdated.
  const others = contexts.filter(
    (context) => context.name !== name && !(isAddedByLogin(context) && matchingContexts.includes(context)),
  );
  const newContext = { name, endpoints: [...new Set([...endpoints, ...(reusedContext?.endpoints ?? [])])] };
  await writeContexts(environment, { current: name, contexts: [...others, newContext] });
  return name;
}

/**
 * Removes a cluster's login for all its SuperNodes, and the context that `quorumfs login` added.
 *
 * @returns whether there was a login
 */
export async function forgetLogin(endpoints: readonly string[], environment: Environment): Promise<boolean> {
  const login = await loginAt(endpoints);
  // Remove the logins at the given endpoints even if they are damaged.
  const wasRemoved = await Promise.all(endpoints.map(removeLogin));
  if (login) {
    await removeLogins(login, { except: [] });
    const name = contextName(login);
    const { contexts, current } = await readContexts(environment);
    const others = contexts.filter((context) => context.name !== name);
    if (others.length < contexts.length) {
      await writeContexts(environment, { current: current === name ? undefined : current, contexts: others });
    }
  }
  return wasRemoved.includes(true);
}

/** Adds newly joined SuperNodes to the stored login and the context that a command has used. */
export async function followSuperNodes(
  client: QuorumFs,
  address: ClusterAddress,
  environment: Environment,
): Promise<void> {
  if (address.loginFile !== undefined || environment["QUORUMFS_LOGIN"]) return;
  const path = storedPath(address.endpoints);
  const login = await readLogin(() => path);
  if (path === undefined || !login) return;
  const knownEndpoints = client.superNodes.known();
  const newEndpoints = knownEndpoints.filter((endpoint) => !address.endpoints.includes(endpoint));
  const addedEndpoints: string[] = [];
  for (const endpoint of newEndpoints.filter((one) => !login.endpoints.includes(one))) {
    // Skip addresses whose login belongs to another cluster: only `quorumfs login` may replace those.
    if (((await loginAt([endpoint])) ?? login).clusterId === login.clusterId) addedEndpoints.push(endpoint);
  }
  if (addedEndpoints.length > 0) {
    // Another process may have renewed the login since it was read, which has used up the ticket in it.
    await loginUpdateAt(path)(async (newest = login) =>
      newest.clusterId === login.clusterId
        ? { ...newest, endpoints: [...new Set([...newest.endpoints, ...addedEndpoints])] }
        : newest,
    );
  }
  if (address.context === undefined || newEndpoints.length === 0) return;
  const stored = await readContexts(environment);
  const contexts = stored.contexts.map((context) =>
    context.name === address.context ? { ...context, endpoints: knownEndpoints } : context,
  );
  await writeContexts(environment, { ...stored, contexts });
}

/** The file with the login that commands use for this cluster. */
export function loginFileInUse({ loginFile, endpoints }: ClusterAddress, environment: Environment): string | undefined {
  return loginFile ?? (environment["QUORUMFS_LOGIN"] || storedPath(endpoints));
}

export function loginInUse(address: ClusterAddress, environment: Environment): Promise<Login | undefined> {
  return readLogin(() => loginFileInUse(address, environment));
}

/**
 * The login in a file, or for `-` on standard input. Renewals are written back, since a provider may accept each
 * refresh token only once. The caller closes it.
 */
export async function openLoginFile(
  path: string,
  { keySource, clock, ...context }: LoginFileOptions,
  log: Log = silentLog,
): Promise<RenewedLogin> {
  const login = parseLogin(await readSecretFile(path, context, { keySource }), path === "-" ? "standard input" : path);
  return new RenewedLogin(login, { update: path === "-" ? undefined : loginUpdateAt(path), clock, log });
}

/** The login in a file, renewed first if its session ends soon. */
export async function freshLoginIn(path: string, context: LoginFileOptions): Promise<Login> {
  const login = await openLoginFile(path, context);
  try {
    await login.ensureFresh();
    return login.current;
  } finally {
    await login.close();
  }
}

/** The login in the file that QUORUMFS_LOGIN names. */
export function loginInEnvironment({ QUORUMFS_LOGIN }: Environment): Promise<Login | undefined> {
  return QUORUMFS_LOGIN ? readLogin(() => QUORUMFS_LOGIN) : Promise.resolve(undefined);
}

/**
 * Options with which a connection notes the addresses of the DataNodes, so that `key revoke` finds them while no
 * SuperNode is up. Of the clusters that need no login, only the last one is kept.
 */
export async function clusterCacheOptions(
  cluster: { readonly endpoints: readonly string[]; readonly login: Login | undefined },
  environment: Environment,
): Promise<Pick<ConnectOptions, "cacheFile" | "connectFromCache">> {
  const directory = cacheDirectory(environment);
  if (!directory) return {};
  const login = cluster.login ?? (await loginInEnvironment(environment)) ?? (await loginAt(cluster.endpoints));
  const name = `cluster-${encodeURIComponent(login?.clusterId ?? "open")}`;
  return { cacheFile: join(directory, name), connectFromCache: false };
}

/** The stored login that the SDK uses for these endpoints. */
export function loginAt(endpoints: readonly string[]): Promise<Login | undefined> {
  return readLogin(() => storedPath(endpoints));
}

function storedPath(endpoints: readonly string[]): string | undefined {
  try {
    return endpoints.map(loginPath).find((path) => existsSync(path));
  } catch {
    // A user without a home directory has no stored logins.
    return undefined;
  }
}

async function readLogin(find: () => string | undefined): Promise<Login | undefined> {
  try {
    const path = find();
    if (path === undefined) return undefined;
    const text = (await privateFile(path).read()) ?? "";
    const diskKey = await DiskKey.forText(text, process.env);
    return parseLogin(diskKey.decrypt(text, path), path);
  } catch {
    // Ignore a damaged login here. A command that needs it reports the problem when it connects.
    return undefined;
  }
}

async function removeLogins({ clusterId }: Cluster, { except }: { readonly except: readonly string[] }): Promise<void> {
  const directory = loginsDirectory();
  for (const path of readdirSync(directory).map((name) => join(directory, name))) {
    if (!except.includes(path) && (await readLogin(() => path))?.clusterId === clusterId) rmSync(path, { force: true });
  }
}

function loginsDirectory(): string {
  return dirname(loginPath(""));
}

function contextName({ clusterId }: Cluster): string {
  return `cluster-${clusterId.slice(0, 8)}`;
}

function isAddedByLogin({ name }: NamedCluster): boolean {
  return /^cluster-[0-9a-f]{8}$/.test(name);
}
