/** Three machines with TLS, as the README sets them up, or MinIO's three. They share one volume. */
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { commandScript } from "@quorumfs/platform";
import { namespaceHosts } from "../s3/namespace.js";
import type { Store } from "../s3/quorumfs.js";
import { createMinioCertificate } from "../s3/stores.js";
import { credentials, launch, type Launch, type StoreName } from "./server.js";

/** @param launchers one for each server */
export async function startThree(
  name: StoreName,
  volume: string,
  launchers: readonly (readonly string[])[] = [],
): Promise<Store> {
  const launches = name === "minio" ? await minioLaunches(volume) : ownLaunches(volume);
  // If one fails, the benchmark exits, and that ends the others.
  const servers = await Promise.all(
    launches.map((one, index) => launch(one, { volume, launcher: launchers[index] ?? [] })),
  );
  return {
    credentials,
    endpoints: servers.flatMap(({ endpoints }) => endpoints),
    pids: servers.flatMap(({ pids }) => pids),
    [Symbol.asyncDispose]: async () => void (await Promise.all(servers.map((server) => server[Symbol.asyncDispose]()))),
  };
}

function ownLaunches(volume: string): readonly Launch[] {
  const secretFile = join(volume, "secret");
  if (!existsSync(secretFile)) writeFileSync(secretFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const cluster = ["--peers", namespaceHosts.join(), "--secret-file", secretFile];
  return namespaceHosts.map((host) => ({
    command: [commandScript("quorumfs-server"), ...cluster, "--host", host, "--data-dir", join(volume, host)],
    variables: { QUORUMFS_ACCESS_KEY: credentials.accessKey, QUORUMFS_SECRET_KEY: credentials.secretKey },
    endpoint: () => ({
      address: `${host}:9000`,
      authority: readFileSync(join(volume, host, "s3/tls/authority.pem"), "utf8"),
    }),
  }));
}

async function minioLaunches(volume: string): Promise<readonly Launch[]> {
  const certs = join(volume, "certs");
  const authority = await createMinioCertificate(certs);
  const addresses = namespaceHosts.map((_, index) => `${namespaceHosts[0]}:${9101 + index}`);
  const drives = addresses.map((address, index) => `https://${address}${volume}/${index}`);
  return addresses.map((address) => ({
    command: ["minio", "server", "--certs-dir", certs, "--address", address, ...drives],
    endpoint: () => ({ address, authority }),
    // It passes only once a server sees both others. From then on it writes all three shards.
    readyPath: "/minio/health/cluster?maintenance=true",
  }));
}
