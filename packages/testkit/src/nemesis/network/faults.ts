/** What real networks do to a cluster. All faults lie between the machines: the clients still reach those that are on. */
import type { Host, Lan } from "./adapters/lan.js";

/** Where a fault strikes. */
export interface Site {
  readonly lan: Lan;
  /** It has a SuperNode, and more often than not the leader. */
  readonly victim: Host;
  /** Another machine. */
  readonly peer: Host;
}

/** One machine's way to a port of another. */
interface Way {
  readonly from: string;
  readonly to: string;
  readonly port: number;
}

export interface Fault {
  readonly name: string;
  readonly summary: string;
  /** The victim cannot call a majority, and so need not serve. */
  readonly isolates?: true;
  readonly inject: (site: Site) => Promise<unknown>;
  /** What `doctor` has to find. Absent if new connections work. */
  readonly diagnosis?: { readonly breaks: (way: Way, site: Site) => boolean; readonly words: RegExp };
}

const reject = "tcp dport 7000-9000 reject with tcp reset";

const othersOf = ({ lan, victim }: Site): readonly Host[] => lan.hosts.filter((host) => host !== victim);
const sentBy = (hosts: readonly Host[]): string => `ip saddr { ${hosts.map(({ address }) => address).join(", ")} }`;
const touches = ({ from, to }: Way, { name }: Host): boolean => from === name || to === name;

function filterInbound(site: Site, rule: string, senders = othersOf(site)): Promise<unknown> {
  return site.victim.filter([`${sentBy(senders)} ${rule}`]);
}

/** The receivers do it, since the sender's own kernel would tell its processes. */
function filterOutbound(site: Site, rule: string, receivers = othersOf(site)): Promise<unknown> {
  return Promise.all(receivers.map((host) => host.filter([`${sentBy([site.victim])} ${rule}`])));
}

function filterBothWays(site: Site, rule: string, others = othersOf(site)): Promise<unknown> {
  return Promise.all([filterInbound(site, rule, others), filterOutbound(site, rule, others)]);
}

/** A real firewall would admit a new connection between the same ports. This one cannot, so they are not used again. */
async function forgetConnections(host: Host, { hosts }: Lan): Promise<void> {
  const table = await host.shell("ss --tcp --numeric --no-header state established");
  const connections = [...table.matchAll(/:(\d+) +(\S+):(\d+) *$/gm)].filter(([, , peer]) =>
    hosts.some(({ address }) => address === peer),
  );
  const ownPorts = connections.map(([, own]) => own).join();
  await host.shell(`echo ${ownPorts} >/proc/sys/net/ipv4/ip_local_reserved_ports`);
  const forgotten = connections.map(([, own, peer, theirs]) => `${peer} . ${theirs} . ${own}`);
  await host.filter([`ip saddr . tcp sport . tcp dport { ${forgotten.join(", ")} } drop`]);
}

function closedPort(owner: string, port: number): Fault {
  return {
    name: `port-${port}`,
    summary: `a firewall drops what is sent to the port of one ${owner}`,
    inject: (site) => filterInbound(site, `tcp dport ${port} drop`),
    diagnosis: {
      breaks: (way, { victim }) => way.to === victim.name && way.port === port,
      words: new RegExp(`open port ${port} in the firewall`),
    },
  };
}

function blackHole(name: string, direction: string, filter: typeof filterBothWays): Fault {
  return {
    name,
    summary: `packets of more than 1,400 bytes ${direction} a machine are dropped`,
    isolates: true,
    inject: (site) => filter(site, "meta length > 1400 drop"),
    diagnosis: { breaks: (way, { victim }) => touches(way, victim), words: /MTU black hole/ },
  };
}

export const faults: readonly Fault[] = [
  {
    name: "off",
    summary: "a machine loses power",
    isolates: true,
    inject: ({ victim }) => victim.powerOff(),
    diagnosis: { breaks: (way, { victim }) => touches(way, victim), words: /is off, or cut off/ },
  },
  {
    name: "cut-link",
    summary: "two machines cannot reach each other, but both reach the rest",
    inject: (site) => filterBothWays(site, "drop", [site.peer]),
    diagnosis: {
      breaks: (way, { victim, peer }) => touches(way, victim) && touches(way, peer),
      words: /cables, routes and firewalls between/,
    },
  },
  {
    name: "inbound",
    summary: "connections to a machine are refused",
    inject: (site) => filterInbound(site, reject),
    diagnosis: { breaks: ({ to }, { victim }) => to === victim.name, words: /open ports 7000, 7001 in the firewall/ },
  },
  {
    name: "outbound",
    summary: "connections from a machine are refused",
    isolates: true,
    inject: (site) => filterOutbound(site, reject),
    diagnosis: { breaks: ({ from }, { victim }) => from === victim.name, words: /reaches no other machine.*refused/ },
  },
  closedPort("SuperNode", 7000),
  closedPort("DataNode", 7001),
  blackHole("mtu", "to and from", filterBothWays),
  blackHole("mtu-in", "to", filterInbound),
  blackHole("mtu-out", "from", filterOutbound),
  {
    name: "forget",
    summary: "a firewall forgets all connections between the machines, and drops their packets",
    inject: ({ lan }) => Promise.all(lan.hosts.map((host) => forgetConnections(host, lan))),
  },
  {
    name: "new-address",
    summary: "a running machine gets a new address under the same name",
    inject: ({ lan, victim }) => lan.move(victim),
  },
];
