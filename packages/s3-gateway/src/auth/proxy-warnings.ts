/** Tells the operator when policies are decided without a client's address that can be believed. */
import type { Clock, Log } from "@quorumfs/core";

/** `untrusted`: it forwards requests, but `--trusted-proxy` lacks it. `silent`: it is listed, but names no client. */
export type ProxyFault = "untrusted" | "silent";

/** Any client can send a proxy's headers, and must not be able to fill the log with that. */
const repeatAfterMs = 10 * 60_000;

export class ProxyWarnings {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #warnedAtMs = new Map<ProxyFault, number>();

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#clock = clock;
    this.#log = log;
  }

  warn(fault: ProxyFault, peer: string): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - (this.#warnedAtMs.get(fault) ?? -Infinity) < repeatAfterMs) return;
    this.#warnedAtMs.set(fault, nowMs);
    const effect = "conditions on aws:SourceIp may refuse those who come through it";
    const advice =
      fault === "untrusted"
        ? `${peer} seems to be a proxy, so ${effect}; if it is yours, start the gateway with --trusted-proxy ${peer}`
        : `the trusted proxy ${peer} sends no X-Forwarded-For, so ${effect}; make it set that header`;
    this.#log.warn("s3.client-address-unknown", { peer, advice });
  }
}
