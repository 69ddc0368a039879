/** Names the broken links between machines, and their likely cause. */
import type { LinkInfo } from "@quorumfs/client";
import { countText, type LinkState, splitAddress } from "@quorumfs/core";
import { sortedNamesText } from "../many-machines.js";
import { type CheckResult, error, ok, warning } from "./finding.js";
import { hostIn, isBroken, type LinkFacts, Reach } from "./reach.js";

export const minorityAdvice =
  "no majority of the machines can be reached from here, and the rest may be working: run quorumfs doctor on another, " +
  "and give up none of them until you have seen that it is gone (docs/guides/RECOVERY.md)";

const symptoms: Readonly<Record<LinkState, string>> = {
  ok: "it answers",
  silent: "it does not answer",
  refused: "connections are refused",
  timed_out: "connections time out",
  no_route: "there is no route",
  unknown_name: "the name cannot be resolved",
  small_packets_only: "small packets arrive, but large ones are lost",
};

export function checkLinks(facts: LinkFacts): readonly CheckResult[] {
  const reach = new Reach(facts);
  const bySender = groupsOf(reach.between, ({ from }) => from);
  // If one machine reaches none of several others, the fault is more likely its own than that of each of them.
  const isIsolated = (links: readonly LinkInfo[]): boolean => links.every(isBroken) && targetsOf(links).length > 1;
  const broken = bySender.flatMap((links) => (isIsolated(links) ? [] : links.filter(isBroken)));
  const reported = new Set(reach.between.filter(isBroken).map(({ to }) => to));
  const onlyFromHere = reach.fromHere.filter((link) => isBroken(link) && !reported.has(link.to));
  const faults = [
    ...bySender.filter(isIsolated).map((links) => isolatedMachine(links, reach)),
    ...[...byFault(broken, reach), ...byFault(onlyFromHere, reach)].map((links) => unreachedMachine(links, reach)),
  ];
  return [...faults, ...workingLinks(reach)];
}

/** Groups the machines that fail to reach the same ports of one other machine. */
function byFault(broken: readonly LinkInfo[], reach: Reach): readonly (readonly LinkInfo[])[] {
  const pairs = groupsOf(broken, ({ from, to }) => `${from} ${hostIn(to)} ${reach.runs(to)}`);
  return groupsOf(pairs, (links) => distinct(links.map(({ to }) => to)).join()).map((group) => group.flat());
}

function isolatedMachine(links: readonly LinkInfo[], reach: Reach): CheckResult {
  const sender = sendersText(links);
  const message = `${sender} reaches no other machine (${sortedNamesText(targetsOf(links))}) on ${portsText(links)}: ${symptomsText(links)}`;
  const advice = links.some(({ to }) => reach.runs(to))
    ? `the others are running: check the routes of ${sender}, and its firewall's rules for outgoing connections`
    : `either ${sender} is cut off or all others are down: check its network and its firewall, and run quorumfs doctor on another machine`;
  return { ...error(message, adviceForSymptom(links, sender) ?? advice), links };
}

function unreachedMachine(links: readonly LinkInfo[], reach: Reach): CheckResult {
  const [senders, target] = [sendersText(links), targetsOf(links).join()];
  const message = `${senders} cannot reach ${target} on ${portsText(links)}: ${symptomsText(links)}`;
  const addresses = new Set(links.map(({ to }) => to));
  const working = reach.between.filter(({ to, state }) => addresses.has(to) && state === "ok");
  const runs = links.some(({ to }) => reach.runs(to));
  const likelyCause = (): string => {
    if (working.length > 0)
      return `it can be reached from ${sendersText(working)}: check the cables, routes and firewalls between ${senders} and ${target}`;
    if (runs)
      return `its server is running: open ${portsText(links)} in the firewall of ${target}, and check its --host`;
    return links.every(({ state }) => state === "refused")
      ? `the server on ${target} has stopped, or a firewall rejects the connections`
      : `${target} is off, or cut off from the network`;
  };
  // Other checks have an error for a server that is down, and for a DataNode that only this command cannot connect to.
  const isError = runs && links.some(({ from, state }) => from !== undefined || state === "small_packets_only");
  return { ...(isError ? error : warning)(message, adviceForSymptom(links, target) ?? likelyCause()), links };
}

function adviceForSymptom(links: readonly LinkInfo[], suspect: string): string | undefined {
  if (links.some(({ state }) => state === "small_packets_only"))
    return `this is an MTU black hole: give ${suspect} and the switches and tunnels on the way the same MTU, and let ICMP through`;
  if (links.some(({ state }) => state === "unknown_name")) return `check DNS and /etc/hosts for ${sendersText(links)}`;
  return undefined;
}

function workingLinks({ between, hosts }: Reach): readonly CheckResult[] {
  const links = between.filter(({ state }) => state === "ok");
  if (links.length === 0) return [];
  const senders = new Set(between.map(({ from }) => from));
  const unasked = hosts.filter((host) => !senders.has(host));
  if (links.length === between.length && unasked.length === 0)
    return [
      {
        ...ok(`${countText(hosts.length, "machine")} reach each other on ${portsText(links)}, also with large packets`),
        links,
      },
    ];
  const rest = unasked.length > 0 ? `; none was tried from ${sortedNamesText(unasked)}` : "";
  return [
    {
      ...ok(`${links.length} of ${between.length} connections between machines work, also with large packets${rest}`),
      links,
    },
  ];
}

function sendersText(links: readonly LinkInfo[]): string {
  return sortedNamesText(distinct(links.map(({ from = "this command" }) => from)));
}

function targetsOf(links: readonly LinkInfo[]): readonly string[] {
  return distinct(links.map(({ to }) => hostIn(to)));
}

function portsText(links: readonly LinkInfo[]): string {
  const ports = distinct(links.map(({ to }) => String(splitAddress(to).port)));
  return `${ports.length === 1 ? "port" : "ports"} ${ports.join(", ")}`;
}

function symptomsText(links: readonly LinkInfo[]): string {
  return distinct(links.map(({ state }) => symptoms[state])).join(", or ");
}

function distinct(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].sort();
}

function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): readonly (readonly Item[])[] {
  return [...Map.groupBy(items, keyOf).values()];
}
