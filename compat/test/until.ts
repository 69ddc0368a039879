import { setTimeout as sleep } from "node:timers/promises";
import type { QuorumFs } from "@quorumfs/client";

// Generous, since the machine may be busy.
const patienceMsDefault = 150_000;
const lookEveryMs = 50;

/** Resolves when the condition holds. A condition that throws counts as false. */
export async function until(
  what: string,
  condition: () => Promise<boolean>,
  patienceMs = patienceMsDefault,
): Promise<void> {
  const endMs = performance.now() + patienceMs;
  let cause: unknown;
  while (performance.now() < endMs) {
    cause = undefined;
    if (await condition().catch((error: unknown) => void (cause = error))) return;
    await sleep(lookEveryMs);
  }
  throw new Error(`waited ${patienceMs} ms in vain until ${what}`, { cause });
}

export function untilInSync(client: QuorumFs): Promise<void> {
  return until("every node is up and in sync", async () => {
    const { ready, nodes } = await client.status();
    return ready && nodes.every(({ state, load }) => state === "up" && load?.sync?.state === "in_sync");
  });
}
