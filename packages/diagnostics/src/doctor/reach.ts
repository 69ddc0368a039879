/** What follows from the probes between the machines. One machine alone cannot tell a dead peer from a dead link. */
import type { LinkInfo, NodeInfo } from "@quorumfs/client";
import { splitAddress } from "@quorumfs/core";

export interface LinkFacts {
  /** Empty for a single machine. */
  readonly links?: readonly LinkInfo[];
  /** Absent if no leader answers. */
  readonly status?: { readonly nodes: readonly Pick<NodeInfo, "address" | "state">[] };
  readonly superNodes?: readonly { readonly address: string; readonly state: string }[];
}

export function hostIn(address: string): string {
  return splitAddress(address).host;
}

/** A server that accepts a connection and then is silent hangs, or is busy. The network has done its part. */
export function isBroken({ state }: LinkInfo): boolean {
  return state !== "ok" && state !== "silent";
}

export class Reach {
  readonly hosts: readonly string[];
  /** The probes of one machine by another. */
  readonly between: readonly LinkInfo[];
  readonly fromHere: readonly LinkInfo[];
  readonly #running: Set<string>;

  constructor({ links = [], status, superNodes = [] }: LinkFacts) {
    this.fromHere = links.filter(({ from }) => from === undefined);
    this.between = links.filter(({ from, to }) => from !== undefined && from !== hostIn(to));
    this.hosts = [...new Set(this.fromHere.map(({ to }) => hostIn(to)))];
    const up = [...(status?.nodes ?? []), ...superNodes].filter(({ state }) => state === "up");
    this.#running = new Set(up.map(({ address }) => address));
    // It has stopped so recently that the leader does not know yet.
    for (const { from, to, state } of links) if (from === hostIn(to) && state === "refused") this.#running.delete(to);
    for (const { to, state } of links) if (state === "ok" || state === "small_packets_only") this.#running.add(to);
    // The heartbeats of one server get out of a machine that nobody can call. The same firewall then hides the others.
    for (const host of new Set([...this.#running].map(hostIn))) {
      const inbound = links.filter(({ to }) => hostIn(to) === host);
      if (inbound.every(isBroken)) for (const { to } of inbound) this.#running.add(to);
    }
  }

  /** Whether this process reaches at most half of the machines. The others may then be working well without them. */
  get isMinority(): boolean {
    const reached = new Set(this.fromHere.filter((link) => !isBroken(link)).map(({ to }) => hostIn(to)));
    return this.hosts.length > 0 && reached.size * 2 <= this.hosts.length;
  }

  /** Whether there is a sign that the server at this address runs. */
  runs(address: string): boolean {
    return this.#running.has(address);
  }

  /** Whether that server runs, on a machine that has a broken link to or from a running server. */
  isCutOff(address: string): boolean {
    const host = hostIn(address);
    const isItsLink = ({ from, to }: LinkInfo): boolean => from === host || hostIn(to) === host;
    return this.runs(address) && this.between.some((link) => isBroken(link) && isItsLink(link) && this.runs(link.to));
  }
}
