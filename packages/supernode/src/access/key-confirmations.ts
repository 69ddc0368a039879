/** Which revision of the keys each gateway enforces, so that a change can be answered once all of them do. */
import { type CallContext, CancelScope, type Clock, type Log, Notifier } from "@quorumfs/core";

interface Watcher {
  readonly peer: string;
  readonly caller: string;
  revision: number;
  /** It has let a change wait in vain, and holds up no other until it confirms again. */
  isLate: boolean;
}

/** Long enough for a busy gateway, and well below the time that a client waits for its answer. */
const waitMsMax = 10_000;

/** Ties a gateway's reports to its watches, of which it has one for each of its processes. */
export function gatewayCallerOf({ principal, peer }: CallContext): string {
  return principal?.kind === "gateway" ? principal.certificateId : peer.replace(/:\d+$/, "");
}

export class KeyConfirmations {
  readonly #watchers = new Map<string, Watcher>();
  readonly #changed = new Notifier();
  readonly #options: { readonly clock: Clock; readonly log: Log };

  constructor(options: { readonly clock: Clock; readonly log: Log }) {
    this.#options = options;
  }

  /** Expects confirmations from this watcher until its call ends. */
  add(id: string, call: CallContext): void {
    const { peer, signal } = call;
    if (signal.aborted) return;
    const watcher = { peer, caller: gatewayCallerOf(call), revision: 0, isLate: false };
    this.#watchers.set(id, watcher);
    const remove = (): void => {
      if (this.#watchers.get(id) === watcher) this.#watchers.delete(id);
      this.#changed.announce();
    };
    signal.addEventListener("abort", remove, { once: true });
  }

  confirm(id: string, revision: number): void {
    const watcher = this.#watchers.get(id);
    if (!watcher) return;
    watcher.revision = Math.max(watcher.revision, revision);
    watcher.isLate = false;
    this.#changed.announce();
  }

  /** Whether a gateway watches the keys, and all its processes enforce this revision. */
  hasConfirmed(caller: string | undefined, revision: number): boolean {
    const own = [...this.#watchers.values()].filter((watcher) => watcher.caller === caller);
    return own.length > 0 && own.every((watcher) => watcher.revision >= revision);
  }

  /** Gives up on a gateway that does not answer: it must not keep the cluster from being administered. */
  async wait(revision: number): Promise<void> {
    const { clock, log } = this.#options;
    const behind = () => [...this.#watchers.values()].filter((one) => !one.isLate && one.revision < revision);
    using deadline = new CancelScope().abortAfter(clock, waitMsMax);
    while (behind().length > 0 && !deadline.aborted) await this.#changed.next(deadline);
    for (const watcher of behind()) {
      watcher.isLate = true;
      log.warn("access.not-confirmed", { gateway: watcher.peer, revision });
    }
  }
}
