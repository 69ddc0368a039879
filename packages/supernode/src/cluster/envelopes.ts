/** Remembers that objects have data keys, so that clients look at the file which a put replaces. */
import { type Log, QuorumError, type Semaphore } from "@quorumfs/core";
import type { ClusterState } from "./cluster-state.js";

/** @returns the function to call for each heartbeat that reports such an object */
export function envelopeRecorder(options: {
  readonly state: ClusterState;
  readonly changes: Semaphore;
  readonly log: Log;
}): () => void {
  const { state, changes, log } = options;
  let isStoring = false;
  return () => {
    if (isStoring || state.cluster.hasEnvelopes || state.isOutdated) return;
    isStoring = true;
    void changes
      .run(() => state.apply({ hasEnvelopes: true }))
      .catch((thrown: unknown) => log.warn("store.envelopes-not-recorded", { error: QuorumError.from(thrown) }))
      .finally(() => (isStoring = false));
  };
}
