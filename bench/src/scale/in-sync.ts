import type { QuorumFs } from "@quorumfs/client";
import { sleep } from "../load.js";

const pollMs = 50;
const timeoutMs = 600_000;

/** Resolves when every DataNode has reported, after this call, that it lacks nothing. */
export async function untilInSync(client: QuorumFs): Promise<void> {
  const sinceMs = Date.now();
  for (; Date.now() - sinceMs < timeoutMs; await sleep(pollMs)) {
    const syncs = (await client.nodes()).map(({ state, load }) => (state === "up" ? load?.sync : undefined));
    if (syncs.every((sync) => sync?.state === "in_sync" && Number(sync.inSyncAt) >= sinceMs)) return;
  }
  throw new Error("the DataNodes did not get in sync");
}
