/** Asks the system's resolver what `own-name.ts` needs to know. */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import { setTimeout } from "node:timers/promises";
import { unavailable } from "@quorumfs/core";
import { createLog } from "@quorumfs/service/log";
import { isWildcard, namesOf, type ServerValues } from "../config.js";
import type { MinioSettings } from "../minio/settings.js";
import { type Machine, ownHostsAmong } from "../own-name.js";

/** A machine that knows itself by its host name or an address does not wait longer for a slow resolver. */
const secondOpinionMs = 2000;
/** At boot and in a new pod, a machine's names resolve only after a while. */
const waitMs = 60_000;
const retryMs = 500;

export function thisMachine(): Machine {
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  return { name: hostname(), addresses };
}

/** @throws QuorumError `unavailable` */
export async function lookUpOwnNames(values: ServerValues): Promise<Machine> {
  const { port, listedPeers, host, listen } = namesOf(values);
  if (host !== undefined) return thisMachine();
  if (listedPeers.length === 0) return lookUp(isWildcard(listen) ? [hostname().toLowerCase()] : []);
  return lookUpPeers([...new Set(listedPeers.flatMap((peer) => (peer.port === port ? peer.host : [])))], values);
}

/** Node.js listens on a name's first address, and MinIO on all. So S3 gets them all, and the console one of IPv4. */
export async function withAddresses(minio: MinioSettings): Promise<MinioSettings> {
  const { s3Host, console: page } = minio;
  const { resolved } = await lookUp([...new Set([s3Host, page.host])]);
  const [first = "", ...others] = resolved?.get(page.host) ?? [];
  const host = (isIP(first) === 6 && others.find((address) => isIP(address) === 4)) || page.host;
  return { ...minio, s3Addresses: resolved?.get(s3Host), console: { ...page, host } };
}

async function lookUp(hosts: readonly string[]): Promise<Machine> {
  const addressesOf = async (name: string) => {
    const found = await lookup(name, { all: true }).catch(() => []);
    return [name, found.map(({ address }) => address)] as const;
  };
  const resolved = new Map(await Promise.all(hosts.filter((host) => isIP(host) === 0).map(addressesOf)));
  return { ...thisMachine(), resolved };
}

/**
 * Looks the hosts up until one is this machine, or all are others.
 *
 * @throws QuorumError `unavailable` if some still do not resolve after a minute, so that a service is started again
 */
async function lookUpPeers(hosts: readonly string[], values: ServerValues): Promise<Machine> {
  if (ownHostsAmong(hosts, thisMachine()).length === 1)
    return Promise.race([lookUp(hosts), setTimeout(secondOpinionMs, thisMachine(), { ref: false })]);
  for (let tries = 0, startMs = performance.now(); ; tries += 1) {
    const machine = await lookUp(hosts);
    const unknown = hosts.filter((host) => machine.resolved?.get(host)?.length === 0);
    if (unknown.length === 0 || ownHostsAmong(hosts, machine).length > 0) return machine;
    const message =
      `cannot tell which of the machines is this one, since there is no address for ${unknown.join(", ")}; ` +
      "add them to DNS or /etc/hosts, or name this one with --host";
    if (values["print-config"] || performance.now() - startMs >= waitMs) throw unavailable(message);
    if (tries === 0) {
      const log = createLog({ component: "server", level: values["log-level"], console: values["log-format"] });
      log.warn("server.name-unknown", { reason: message, waitMs });
      await log.close();
    }
    await setTimeout(retryMs);
  }
}
