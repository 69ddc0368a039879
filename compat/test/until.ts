import type { QuorumFs } from "@quorumfs/client";
import { waitUpTo } from "@quorumfs/test-support";

// Generous, since the machine may be busy.
export const until = waitUpTo(400_000);

export function untilInSync(client: QuorumFs): Promise<void> {
  return until("every node is up and in sync", async () => {
    const { ready, nodes } = await client.status();
    return ready && nodes.every(({ state, load }) => state === "up" && load?.sync?.state === "in_sync");
  });
}
