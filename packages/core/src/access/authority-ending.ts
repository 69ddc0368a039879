import { countText } from "../units/count.js";

const dayMs = 24 * 60 * 60 * 1000;
/** Every client needs the new certificate, which takes time. The alert `AuthorityEnding` begins with `near` too. */
const daysLeftAt = { near: 90, imminent: 14 };

export interface AuthorityEnding {
  readonly stage: "near" | "imminent" | "ended";
  readonly message: string;
  readonly advice: string;
}

/** What the log, `doctor` and the console say about the end of a cluster's authority; nothing while that is far off. */
export function authorityEnding(
  times: Readonly<Record<"expiresAtMs" | "wallMs", number>>,
): AuthorityEnding | undefined {
  const daysLeft = Math.ceil((times.expiresAtMs - times.wallMs) / dayMs);
  if (daysLeft > daysLeftAt.near) return undefined;
  const advice = 'renew it (docs/guides/SECURITY.md, "Renew the authority")';
  if (daysLeft <= 0) return { stage: "ended", message: "the certificate authority has expired", advice };
  const message = `the certificate authority expires within ${countText(daysLeft, "day")}, and then nothing can connect`;
  return { stage: daysLeft > daysLeftAt.imminent ? "near" : "imminent", message, advice };
}
