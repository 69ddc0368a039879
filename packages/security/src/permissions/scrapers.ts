import { ipAddressIn, type KeyPair, may } from "@quorumfs/core";
import type { Callers } from "./callers.js";

interface Scraper {
  readonly key: KeyPair | undefined;
  readonly peer: string;
  readonly claimedAddresses?: readonly string[];
  readonly isEncrypted: boolean;
}

/** Whether a scraper's key lets it see the buckets' names in the metrics. */
export function verdictOnScraper(
  callers: Callers,
  { key, peer, ...origin }: Scraper,
): "unchecked" | "wrong key" | "admitted" | "lacks right" {
  if (!key) return "unchecked";
  const principal = callers.identifyBySecret(key, { address: ipAddressIn(peer), ...origin });
  if (!principal) return "wrong key";
  return may(principal, { action: "admin:Prometheus" }) ? "admitted" : "lacks right";
}
