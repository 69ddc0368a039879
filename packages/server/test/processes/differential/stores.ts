/** Starts a real MinIO or our server, each by the same command and variables. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { freePorts, temporaryDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { binary, fastStart, waitUntil } from "@quorumfs/test-support";

export const host = "127.0.0.1";
export const root = { accessKey: "root-user", secretKey: "root-password" };
export const startMsMax = 180_000;
/** Our server's other ports lie up to 181 above `QUORUMFS_PORT`. S3 gets the last one. */
const portCounts = { minio: 1, ours: 184 };

const programs = { minio: ["minio"], ours: ["sh", binary("server")] } as const;
export type StoreName = keyof typeof programs;

export interface Start {
  /** From `server` on. The store runs in an empty directory of its own. */
  readonly args: readonly string[];
  /** They add to the root user's. Undefined removes one. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
}

export interface Store extends AsyncDisposable {
  readonly port: number;
  /** False if it has ended instead. */
  readonly isServing: boolean;
  readonly output: () => string;
}

/**
 * Resolves once the store serves plain HTTP on `port`, or has ended.
 *
 * @param startOf may put files into the directory
 */
export async function startStore(
  name: StoreName,
  startOf: (place: { readonly port: number; readonly directory: string }) => Start | Promise<Start>,
): Promise<Store> {
  await using cleanUp = new AsyncDisposableStack();
  const directory = cleanUp.adopt(await temporaryDirectory(`quorumfs-${name}-`), (made) => made.remove()).path;
  const firstPort = await freePorts({ host, count: portCounts[name], random: systemRandom() });
  const port = firstPort + portCounts[name] - 1;
  const { args, variables } = await startOf({ port, directory });
  const start = { args, variables: { QUORUMFS_PORT: String(firstPort), ...variables } };
  const { hasEnded, output } = cleanUp.use(spawnStore(name, start, { directory }));
  await waitUntil(`${name} serves or ends`, async () => hasEnded() || (await isHealthy(port)), startMsMax);
  const kept = cleanUp.move();
  return { port, isServing: !hasEnded(), output, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** Waits for nothing. `enter` is a command that runs the store in other namespaces. */
export function spawnStore(
  name: StoreName,
  { args, variables }: Start,
  { directory, enter = [] }: { readonly directory: string; readonly enter?: readonly string[] },
) {
  const env = {
    ...fastStart,
    PATH: process.env["PATH"],
    HOME: directory,
    MINIO_ROOT_USER: root.accessKey,
    MINIO_ROOT_PASSWORD: root.secretKey,
    MINIO_BROWSER: "off",
    // Otherwise MinIO calls its makers.
    MINIO_UPDATE: "off",
    MINIO_CALLHOME_ENABLE: "off",
    ...variables,
  };
  const [program, ...rest] = [...enter, ...programs[name], ...args];
  const child = spawn(program, rest, { cwd: directory, env, stdio: ["ignore", "pipe", "pipe"] });
  let [output, hasEnded] = ["", false];
  const ended = once(child, "close").finally(() => (hasEnded = true));
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  return {
    output: () => output,
    hasEnded: () => hasEnded,
    [Symbol.asyncDispose]: async () => void (child.kill(name === "minio" ? "SIGKILL" : "SIGTERM"), await ended),
  };
}

function isHealthy(port: number): Promise<boolean> {
  return fetch(`http://${host}:${port}/minio/health/cluster`, { method: "HEAD" }).then(
    ({ ok }) => ok,
    () => false,
  );
}
