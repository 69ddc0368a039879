/** Back-off for a conditional change that has lost a race to another writer and must start again. */
import { QuorumError } from "@quorumfs/core";
import type { Lifetime } from "./lifetime.js";
import type { TransferContext } from "./transfer-context.js";

// The first pause is about one round trip; the longest gives twenty other writers time to finish one write each.
const pauseFirstMs = 4;
const pauseLongestMs = 1_000;

/**
 * Backs off to let other writers finish.
 * @param round how many races were lost, from 1
 */
export async function backOffAfterConflict(
  { clock, random }: Pick<TransferContext, "clock" | "random">,
  lifetime: Lifetime,
  round: number,
): Promise<void> {
  const pauseMs = random.fraction() * Math.min(pauseLongestMs, pauseFirstMs * 2 ** round);
  await lifetime.race(new Promise<void>((resolve) => clock.after(pauseMs, resolve)));
}

export function contentionError(name: string, timeoutMs: number, cause: QuorumError): QuorumError {
  const message = `other clients kept changing ${name} for ${timeoutMs} ms; try again later`;
  return new QuorumError({ code: "unavailable", message, cause });
}
