import type { QuarantineInfo } from "@quorumfs/client";
import { countText, formatBytes } from "@quorumfs/core";
import { type Facts, nameIn } from "./facts.js";
import { type CheckResult, warning } from "./finding.js";

export function quarantineText({ chunks, stores, bytes }: QuarantineInfo): string {
  const parts = [
    ...(chunks > 0 ? [countText(chunks, "chunk")] : []),
    ...(stores > 0 ? [countText(stores, "old store")] : []),
  ];
  return `${formatBytes(bytes)} (${parts.join(", ")})`;
}

/** Says nothing while all quarantines are empty. */
export function checkQuarantine({ status }: Facts): readonly CheckResult[] {
  return status.nodes.flatMap(({ id, load }) => {
    if (!load?.quarantine) return [];
    const advice = `if no file is missing, run quorumfs quarantine empty --node ${id}`;
    return [warning(`${nameIn(status, id)} has ${quarantineText(load.quarantine)} in quarantine`, advice, id)];
  });
}
