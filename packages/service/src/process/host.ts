/** The host's side of a role that runs on another thread or in a child process. `guest.ts` is the role's side. */
import { type Clock, noop, pause, QuorumError } from "@quorumfs/core";
import type { Launch, Link, Order, Report } from "./messages.js";
import type { Supervised } from "./supervisor.js";

/** The rule for stopping. A role gives up on closing after this long, which is longer than any server's grace period. */
export const closeTimeoutMs = 15_000;
/** A role that has not even given up is blocked, and is killed. */
const killAfterMs = closeTimeoutMs + 1000;
/** A process that waits for a hung disk survives SIGKILL, so it is left behind. */
const killTimeoutMs = 1000;

/** How long a service may take to close if it stops this many groups of roles, one after the other. */
export function closeTimeoutMsFor(groups: number): number {
  return groups * (killAfterMs + killTimeoutMs) + 3000;
}

/** The thread or process of a role. */
export interface Carrier extends Link<Order, Report> {
  /** Undefined for a thread. */
  readonly pid: number | undefined;
  readonly exited: Promise<QuorumError>;
  kill(): void;
}

export interface HostOptions {
  readonly clock: Clock;
  /** Called if a role has outlived being killed. */
  readonly onHang?: (reason: string) => void;
}

export function hostRole(
  carrier: Carrier,
  { values, mayServe, slot, admit }: Launch,
  { clock, onHang }: HostOptions,
): Supervised & { stop(graceMs?: number): Promise<void> } {
  /** Why it ends, if that is known before it has. */
  let outcome: "left" | QuorumError | undefined;
  let stopping: Promise<void> | undefined;
  const { promise: closed, resolve: onClosed } = Promise.withResolvers<QuorumError>();
  const { promise: ready, resolve: onReady, reject: failStart } = Promise.withResolvers<string>();
  const gone = new AbortController();
  const exited = Promise.race([carrier.exited, closed])
    .then((error) => outcome ?? error)
    .finally(() => gone.abort());
  void exited.then((exit) => failStart(QuorumError.from(exit)));
  ready.catch(noop);

  const isGoneWithin = (waitMs: number) => pause(clock, waitMs, gone.signal).then(() => gone.signal.aborted);
  const end = async (graceMs: number): Promise<void> => {
    carrier.send({ kind: "stop" });
    if (await isGoneWithin(graceMs)) return;
    carrier.kill();
    if (await isGoneWithin(killTimeoutMs)) return;
    onHang?.(outcome instanceof QuorumError ? outcome.message : "it cannot be killed");
  };
  const stop = (graceMs = killAfterMs) => (stopping ??= end(graceMs));
  const fail = (thrown: unknown): void => {
    outcome ??= QuorumError.from(thrown);
    void stop();
  };
  const sendUnlessStopping = (order: Order) => stopping ?? carrier.send(order);
  const start = async (): Promise<void> => {
    await sendUnlessStopping({ kind: "start", values: await values, slot });
    await mayServe;
    await sendUnlessStopping({ kind: "serve" });
  };
  values.catch(fail);
  carrier.listen((report) => {
    switch (report.kind) {
      case "listening":
        return stopping ? carrier.send({ kind: "stop" }) : void start().catch(fail);
      case "admit":
        return void admit?.(report.facts).then((answer) => sendUnlessStopping({ kind: "admitted", answer }), fail);
      case "ready":
        return onReady(report.address);
      case "ending":
        outcome ??= report.error ? new QuorumError(report.error) : "left";
        // A process on a failed disk may be unable to exit. A thread can be killed only together with its host.
        return carrier.pid === undefined ? undefined : void stop();
      case "closed":
        return onClosed(stoppedError());
    }
  });
  return { ready, exited, stop };
}

export function stoppedError(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "it was stopped" });
}
