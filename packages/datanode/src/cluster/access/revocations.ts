/**
 * Access keys and sessions that were revoked while no SuperNode was up. Any DataNode accepts such a revocation, stores it and
 * forwards it to the others, and gateways ask for it. The SuperNode is informed as soon as it is back.
 */
import {
  type AccessCredential,
  checkKeyName,
  checkNoLockout,
  type Clock,
  isSessionRevocation,
  type Log,
  machinesNeedKey,
  mayInCluster,
  notAllowed,
  pause,
  QuorumError,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";
import {
  AccessServiceService,
  type Cluster,
  type RevokeAccessKeyRequest,
  RevokeAccessKeyResponse,
  type ViewPosition,
} from "@quorumfs/proto";

export interface RevocationsOptions {
  readonly file: PrivateFile;
  /** Those that are not revoked; undefined if this node does not get the keys, as in a cluster without TLS. */
  readonly credentials: () => readonly AccessCredential[] | undefined;
  /** Applies the revocation locally. */
  readonly revoke: (name: string, atMs: number) => void;
  /** Sends the revocation to the other DataNodes. */
  readonly forward: (name: string, atMs: number) => void;
  /** Told to those who ask for revocations, so that they notice other changes of keys too. */
  readonly rightsRevision: () => number | undefined;
  /** Likewise for changes of buckets, such as a new policy. */
  readonly clusterAfter: (position: ViewPosition) => Cluster | undefined;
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

  get routes(): readonly Route[] {
    return [
      unaryRoute(AccessServiceService.revokeAccessKey, async (request, { principal }) => {
        if (principal?.kind !== "datanode") {
          if (!mayInCluster(principal, "operate")) throw notAllowed(principal, "to revoke access keys");
          if (!request.isAccepted) this.#check(request);
        }
        await this.accept(request.name, this.#timeOf(request));
        return RevokeAccessKeyResponse.create();
      }),
      unaryRoute(AccessServiceService.listRevocations, async ({ known, position }, { signal }) => {
        const { clock, rightsRevision, clusterAfter } = this.#options;
        const { pace } = clock;
        // A revocation ends the rest, and so this wait. The caller need not ask every second.
        if (known && pace?.isResting && this.#hasOnly(known.revokedAtMs)) await pause(pace, 0, signal);
        const cluster = position && clusterAfter(position);
        return { revokedAtMs: new Map(this.#revokedAtMs), rightsRevision: rightsRevision(), cluster };
      }),
    ];
  }

  #hasOnly(known: ReadonlyMap<string, number>): boolean {
    return [...this.#revokedAtMs].every(([name, atMs]) => known.get(name) === atMs);
  }

  #timeOf({ name, revokedAtMs, isAccepted }: RevokeAccessKeyRequest): number {
    const { clock, credentials } = this.#options;
    // Without the SuperNode, the time is the client's. If that is behind, it must still cover the newest session or secret.
    if (isAccepted === false && isSessionRevocation(name)) return clock.wallMs();
    const secrets = isAccepted === false ? (credentials() ?? []).filter((one) => one.name === name) : [];
    // 0 means now. A node that forwards a revocation sends its original time.
    const requestedMs = Math.max(revokedAtMs || Infinity, ...secrets.map(({ createdAtMs }) => createdAtMs));
    return Math.min(requestedMs, clock.wallMs());
  }

  /** Refuses what the SuperNode would refuse, as far as this node can tell. */
  #check({ name, isAccepted }: RevokeAccessKeyRequest): void {
    if (isSessionRevocation(name)) return;
    checkKeyName(name);
    const before = this.#options.credentials();
    if (!before) return;
    if (before.some((one) => one.name === name && one.isOfClusterSecret)) throw machinesNeedKey(name);
    const after = before.filter((credential) => credential.name !== name);
    checkNoLockout(name, { before, after });
    // A peer that forwards it without TLS is not known as one, and the SuperNode may have removed the secrets by now.
    if (isAccepted === undefined || after.length < before.length || this.#revokedAtMs.has(name)) return;
    throw new QuorumError({ code: "not_found", message: `there is no access key ${name} that has a secret` });
  }

  /** Applies, forwards and stores a revocation, unless it is known. */
  async accept(name: string, atMs: number): Promise<void> {
    const { file, revoke, forward, clock, log } = this.#options;
    if (atMs <= (this.#revokedAtMs.get(name) ?? 0)) return;
    clock.pace?.use();
    revoke(name, atMs);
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
