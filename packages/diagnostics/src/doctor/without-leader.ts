import type { LinkInfo } from "@quorumfs/client";
import type { QuorumError } from "@quorumfs/core";
import { checkLinks, minorityAdvice } from "./check-links.js";
import type { Finding } from "./finding.js";
import { isBroken, Reach } from "./reach.js";

/** What can be said while no leading SuperNode answers. The network may be the reason, and the DataNodes can check that. */
export function examineWithoutLeader(failure: QuorumError, links: readonly LinkInfo[]): readonly Finding[] {
  const findings = checkLinks({ links }).map((result) => ({ check: "links", ...result }));
  const hasBrokenLinks = findings.some(({ level }) => level === "error");
  const advice = (): string => {
    if (new Reach({ links }).isMinority && links.some(({ state }) => state === "ok")) return minorityAdvice;
    if (hasBrokenLinks) return "mend the links below";
    if (links.length > 0 && !links.some(isBroken))
      return "all servers accept connections: check their logs, and whether their processors or disks are overloaded";
    return "start it (quorumfs-server or quorumfs-supernode), or give its address with --endpoint; clients that are connected can read and write without it";
  };
  // The error's own words suggest a stopped server or a wrong address, which the links may have ruled out.
  const message = hasBrokenLinks ? "no leading SuperNode can be reached from here" : failure.message;
  return [{ check: "supernode", level: "error", message, advice: advice() }, ...findings];
}
