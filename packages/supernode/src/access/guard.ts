import {
  type AccessCredential,
  AccessKeys as KeysByPair,
  type AccessRule,
  type Clock,
  type Route,
} from "@quorumfs/core";
import { accessKeySetOf, Callers, Guard, type KeyLookup, type RefusalAudit } from "@quorumfs/security";
import { auditIfRefused } from "../audit/refusals.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { AccessKeys } from "./access-keys.js";

/** Looks up stored keys, to authenticate the callers of this SuperNode. */
export class KnownKeys implements KeyLookup {
  readonly #keys: AccessKeys;
  readonly #clusterId: string;
  readonly #clock: Clock;
  readonly #keysByPair = new KeysByPair();
  #revision: number | undefined;

  constructor(options: { readonly keys: AccessKeys; readonly clusterId: string; readonly clock: Clock }) {
    this.#keys = options.keys;
    this.#clusterId = options.clusterId;
    this.#clock = options.clock;
  }

  /** Unlike a DataNode, the leader never has to wait for the keys. */
  readonly isKnown = true;

  find(accessKey: string): AccessCredential | undefined {
    return this.#current().find(accessKey, this.#clock.wallMs());
  }

  /** The credential for a client certificate of this key, issued at that time. */
  named(name: string, issuedAtMs: number): AccessCredential | undefined {
    return this.#current().named(name, issuedAtMs, this.#clock.wallMs());
  }

  get anonymousRules(): readonly AccessRule[] {
    return this.#current().anonymousRules;
  }

  has(name: string): boolean {
    return this.#keys.has(name);
  }

  noteUse(name: string): void {
    this.#keys.noteUse(name);
  }

  /** Calls the listener after each change, from now on. */
  onChange(listener: () => void): void {
    void this.#keys.changed.next().then(() => {
      listener();
      this.onChange(listener);
    });
  }

  #current(): KeysByPair {
    const { revision } = this.#keys;
    if (revision !== this.#revision) {
      this.#revision = revision;
      const keys = this.#keys.withSecrets();
      this.#keysByPair.install(accessKeySetOf({ clusterId: this.#clusterId, revision, keys, dayKeys: [] }));
    }
    return this.#keysByPair;
  }
}

/** Wraps a SuperNode's routes in the permission checks. */
export function guardSuperNode(
  routes: readonly Route[],
  {
    state,
    keys,
    refusals,
    clock,
  }: { readonly state: ClusterState; readonly keys: KnownKeys; readonly refusals: RefusalAudit; readonly clock: Clock },
): readonly Route[] {
  const callers = new Callers({
    clusterId: () => state.clusterId,
    tlsMode: () => state.tlsMode,
    server: () => "supernode",
    nodeOf: (certificateId) => state.memberWithCertificate(certificateId)?.id,
    keys,
    admitsPostdated: true,
    clock,
  });
  const guard = new Guard(callers, clock);
  guard.onKeyUsed = (name) => keys.noteUse(name);
  guard.onFailed = (failed) => auditIfRefused(refusals, failed);
  keys.onChange(() => guard.recheck());
  return guard.protect(routes);
}
