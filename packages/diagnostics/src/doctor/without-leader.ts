import type { LinkInfo } from "@quorumfs/client";
import type { QuorumError } from "@quorumfs/core";
import { checkLinks, minorityAdvice } from "./check-links.js";
import type { Finding } from "./finding.js";
import { isBroken, Reach } from "./reach.js";

/** What can be said while no leading SuperNode answers. The network may be the reason, and the DataNodes can check that. */
export function examineWithoutLeader(failure: QuorumError, links: readonly LinkInfo[]): readonly Finding[] {
  const findings = checkLinks({ links }).map((result) => ({ check: "links", ...result }));
  const hasBrokenLinks = findings.some(({ level }) => level === "error");
  const reach = new Reach({ links });
  const advice = (): string => {
    if (reach.isMinority && links.some(({ state }) => state === "ok")) return minorityAdvice;
    if (hasBrokenLinks) return "mend the links below";
    // Only the DataNodes know the address of a single SuperNode, so it was not tried from here.
    const untried = reach.between.find(({ to }) => !reach.fromHere.some((link) => link.to === to));
    if (untried?.state === "ok")
      return `the DataNodes reach it at ${untried.to}: check --endpoint, and the firewalls between it and this machine`;
    if (reach.between.length > 0 && !links.some(isBroken))
      return "all servers accept connections: check their logs, and whether their processors or disks are overloaded";
    return "start it (quorumfs-server or quorumfs-supernode), or give its address with --endpoint; clients that are connected can read and write without it";
  };
  // The error's own words suggest a stopped server or a wrong address, which the links may have ruled out.
  const message = hasBrokenLinks ? "no leading SuperNode can be reached from here" : failure.message;
  return [{ check: "supernode", level: "error", message, advice: advice() }, ...findings];
}
