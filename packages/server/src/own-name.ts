/** Which names and addresses mean this machine. Pure: `adapters/look-up-names.ts` asks the resolver. */
import { isIP } from "node:net";
import { isLoopbackAddress } from "@quorumfs/core";
import { isContainerId } from "@quorumfs/security";
import type { Peer } from "./config.js";

export interface Machine {
  /** Its host name. */
  readonly name: string;
  readonly addresses: readonly string[];
  /** The addresses of the names that have been looked up; none for a name that does not resolve. */
  readonly resolved?: ReadonlyMap<string, readonly string[]>;
}

/**
 * Those of the hosts that may be this machine. Where a name leads counts first, since it may be an alias, or the name of
 * a Compose service. The host name decides if none leads here, as behind NAT, or if several do.
 */
export function ownHostsAmong(hosts: readonly string[], machine: Machine): readonly string[] {
  const firstLabel = (name: string) => name.toLowerCase().split(".")[0];
  const named = hosts.filter((host) =>
    isIP(host) === 0 ? firstLabel(host) === firstLabel(machine.name) : machine.addresses.includes(host),
  );
  const here = hosts.filter((host) => machine.addresses.includes(host) || ownAddressesOf(host, machine).length > 0);
  const both = named.filter((host) => here.includes(host));
  return [both, here].find((some) => some.length === 1) ?? (named.length > 0 ? named : here);
}

/** How the roles of a single machine that listens on all its addresses reach each other. */
export function ownNameOf(machine: Machine, listen: string): Omit<Peer, "port"> {
  const name = machine.name.toLowerCase();
  const isServed = (address: string) => listen === "::" || isIP(address) === 4;
  if (machine.resolved?.has(name) && !ownAddressesOf(name, machine).some(isServed)) return { host: "127.0.0.1" };
  return isContainerId(name) ? { host: "127.0.0.1", containerId: name } : { host: name };
}

export function unusedNameNotice(
  { host, containerId = host }: Omit<Peer, "port">,
  { name }: Machine,
): string | undefined {
  if (containerId === name.toLowerCase()) return undefined;
  return `the host name ${name} does not lead to this machine, so links and printed addresses have ${host}; to change that, set --host`;
}

/** Where a machine listens that others reach at this name or address. */
export function listenAddressFor(host: string, machine: Machine): string {
  if (host === "localhost") return "127.0.0.1";
  if (isIP(host) !== 0) return host;
  const addresses = ownAddressesOf(host, machine);
  return addresses.length > 0 && addresses.every((address) => isIP(address) === 6) ? "::" : "0.0.0.0";
}

/** Debian gives a machine's own name the address 127.0.1.1, which no interface lists. */
function ownAddressesOf(name: string, { resolved, addresses }: Machine): readonly string[] {
  return resolved?.get(name)?.filter((address) => addresses.includes(address) || isLoopbackAddress(address)) ?? [];
}
