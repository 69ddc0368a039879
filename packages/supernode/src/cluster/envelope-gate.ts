/** Keeps earlier releases out once an object has a data key, since their DataNodes would hand out its ciphertext. */
import { type Clock, type Log, QuorumError, type Semaphore } from "@quorumfs/core";
import { prepareUpgradeCheck, type UpgradeGateOptions } from "../buckets/upgrade-gate.js";
import { envelopesFormat } from "./identity.js";

/** An attempt calls the other SuperNodes, and fails until they are upgraded. */
const retryAfterMs = 30_000;

/** @returns the function to call for each heartbeat that reports such an object */
export function envelopeGate(
  options: UpgradeGateOptions & {
    readonly changes: Semaphore;
    readonly clock: Pick<Clock, "nowMs">;
    readonly log: Log;
  },
): () => void {
  const { state, changes, clock, log } = options;
  const raiseFormat = async (): Promise<void> => {
    const requireUpgraded = await prepareUpgradeCheck(options, "earlier releases cannot be kept out", envelopesFormat);
    await changes.run(async () => {
      requireUpgraded();
      await state.apply({ format: envelopesFormat });
    });
  };
  let dueMs = -Infinity;
  return () => {
    if (state.storeFormat >= envelopesFormat || clock.nowMs() < dueMs) return;
    dueMs = clock.nowMs() + retryAfterMs;
    raiseFormat().catch((thrown: unknown) => log.warn("store.format-not-raised", { error: QuorumError.from(thrown) }));
  };
}
