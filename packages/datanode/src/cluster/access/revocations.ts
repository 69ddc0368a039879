/**
 * Access keys that were revoked while no SuperNode was up. Any DataNode accepts such a revocation, stores it and
 * forwards it to the others. The SuperNode is informed as soon as it is back.
 */
import { type Clock, type Log, mayInCluster, notAllowed, QuorumError, type Route, unaryRoute } from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";
import { AccessServiceService } from "@quorumfs/proto";

export interface RevocationsOptions {
  readonly file: PrivateFile;
  /** Applies the revocation locally. @returns whether it was new */
  readonly revoke: (name: string, atMs: number) => boolean;
  /** Sends the revocation to the other DataNodes. */
  readonly forward: (name: string, atMs: number) => void;
  readonly clock: Clock;
  readonly log: Log;
}

export class Revocations {
  readonly #options: RevocationsOptions;
  /** Revocation times by key name. */
  readonly #revokedAtMs = new Map<string, number>();

  constructor(options: RevocationsOptions) {
    this.#options = options;
  }

  /** Must be called before any caller is admitted. */
  async load(): Promise<void> {
    const { file, revoke } = this.#options;
    const text = await file.read();
    if (text === undefined) return;
    for (const [name, atMs] of JSON.parse(text) as readonly (readonly [string, number])[]) {
      this.#revokedAtMs.set(name, atMs);
      revoke(name, atMs);
    }
  }

  /** The revocation time of each key, by name. Credentials issued up to that time are invalid. */
  get all(): ReadonlyMap<string, number> {
    return this.#revokedAtMs;
  }

  get route(): Route {
    return unaryRoute(AccessServiceService.revokeAccessKey, async ({ name, revokedAtMs }, { principal }) => {
      if (principal?.kind !== "datanode" && !mayInCluster(principal, "operate")) {
        throw notAllowed(principal, "to revoke access keys");
      }
      const wallMs = this.#options.clock.wallMs();
      // 0 means now. A node that forwards a revocation sends its original time.
      await this.#accept(name, revokedAtMs === 0 ? wallMs : Math.min(revokedAtMs, wallMs));
      return {};
    });
  }

  async #accept(name: string, atMs: number): Promise<void> {
    const { file, revoke, forward, log } = this.#options;
    if (!revoke(name, atMs)) return;
    log.warn("access.revoked", { key: name });
    this.#revokedAtMs.set(name, atMs);
    forward(name, atMs);
    try {
      await file.write(JSON.stringify([...this.#revokedAtMs]));
    } catch (thrown) {
      log.error("access.revocation-not-stored", { key: name, reason: QuorumError.from(thrown).message });
      throw thrown;
    }
  }
}
