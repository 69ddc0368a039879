import type { QuorumFs } from "@quorumfs/client";
import { type Clock, clockToleranceMs, ClusterClock, type Log, QuorumError, watchForStep } from "@quorumfs/core";

const askEveryMs = 10 * 60_000;
/** While the machine's clock is wrong, or the cluster cannot tell. */
const askSoonMs = 10_000;

/**
 * A clock that follows the cluster's time until `signal` aborts, so that a gateway on a machine with a wrong clock does
 * not refuse every signature, or honor expired ones. While the cluster's time is unknown, it shows the machine's.
 * `asked` resolves when the first question has been answered, or has failed.
 */
export function followClusterTime(options: {
  readonly time: Pick<QuorumFs["time"], "now">;
  readonly machine: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}): Clock & { readonly asked: Promise<unknown> } {
  const { time, machine, log, signal } = options;
  const clock = new ClusterClock(machine, clockToleranceMs);
  let wasWrong = false;

  /** @returns when to ask again */
  const ask = async (): Promise<number> => {
    try {
      const now = await time.now({ signal });
      clock.set({ originMs: now.getTime() - machine.nowMs(), agreedForMs: 2 * askEveryMs });
      const aheadMs = clock.machineAheadMs;
      if (aheadMs !== 0 && !wasWrong) log.warn("clock.wrong", { aheadMs });
      wasWrong = aheadMs !== 0;
      return wasWrong ? askSoonMs : askEveryMs;
    } catch (thrown) {
      clock.set({ originMs: machine.wallMs() - machine.nowMs(), agreedForMs: 0 });
      return QuorumError.from(thrown).code === "permission_denied" ? askEveryMs : askSoonMs;
    }
  };
  const asked = ask();
  const follow = async (): Promise<void> => {
    for (let asking = asked; ; asking = ask()) {
      const wait = watchForStep(machine);
      await wait(await asking, signal);
      if (signal.aborted) return;
    }
  };
  void follow();
  return Object.assign(clock, { asked });
}
