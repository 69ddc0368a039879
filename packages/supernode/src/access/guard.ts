import {
  type AccessCredential,
  AccessKeys as KeysByPair,
  type AccessRule,
  type CallContext,
  type Clock,
  type Directory,
  QuorumError,
  type Route,
} from "@quorumfs/core";
import {
  accessHeader,
  AccessKeyStream,
  Callers,
  Guard,
  type KeyLookup,
  type RefusalAudit,
  type SessionCredential,
  sessionHeader,
  Sessions,
} from "@quorumfs/security";
import { auditIfRefused } from "../audit/refusals.js";
import type { BucketPolicies } from "../buckets/policies.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { AccessKeys } from "./access-keys.js";
import { KeyFeed } from "./key-feed.js";

/** Looks up stored keys, to authenticate the callers of this SuperNode. */
export class KnownKeys implements KeyLookup {
  readonly #keys: AccessKeys;
  readonly #feed: KeyFeed;
  readonly #stream = new AccessKeyStream();
  readonly #sessions = new Sessions();
  readonly #clock: Clock;
  readonly #keysByPair = new KeysByPair();

  constructor(options: { readonly keys: AccessKeys; readonly clusterId: string; readonly clock: Clock }) {
    this.#keys = options.keys;
    this.#feed = new KeyFeed({ ...options, isDataNode: false });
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

  get directory(): Directory {
    return this.#current();
  }

  /** Undefined unless the session is valid. */
  findSession(accessKey: string, sessionToken: string | undefined): SessionCredential | undefined {
    const session =
      sessionToken && this.#sessions.find(this.#current(), { accessKey, sessionToken }, this.#clock.wallMs());
    return typeof session === "object" ? session : undefined;
  }

  /** The session that a call was admitted with. */
  sessionOf({ identity }: CallContext): SessionCredential | undefined {
    return this.findSession(identity.get(accessHeader)?.split(" ")[1] ?? "", identity.get(sessionHeader));
  }

  has(name: string): boolean {
    return this.#keys.has(name);
  }

  noteUse(name: string): void {
    this.#keys.noteUse(name);
  }

  /** Calls the listener after each change, from now on. */
  onChange(listener: () => void): void {
    void this.#keys.state.changed.next().then(() => {
      listener();
      this.onChange(listener);
    });
  }

  #current(): KeysByPair {
    for (const message of this.#feed.isBehind ? this.#feed.next() : []) {
      const set = this.#stream.add(message);
      if (set) this.#keysByPair.install(set);
    }
    return this.#keysByPair;
  }
}

export function callersOf(options: {
  readonly state: ClusterState;
  readonly keys: KnownKeys;
  readonly policies: BucketPolicies;
  readonly admitsExpiredAfterMs: () => number;
  readonly clock: Clock;
}): Callers {
  const { state, keys, policies, admitsExpiredAfterMs, clock } = options;
  return new Callers({
    clusterId: () => state.clusterId,
    tlsMode: () => state.tlsMode,
    server: () => "supernode",
    nodeOf: (certificateId) => state.memberWithCertificate(certificateId)?.id,
    keys,
    buckets: policies,
    admitsPostdated: true,
    admitsExpiredAfterMs,
    clock,
  });
}

/** Wraps a SuperNode's routes in the permission checks. */
export function guardSuperNode(
  routes: readonly Route[],
  options: {
    readonly state: ClusterState;
    readonly keys: KnownKeys;
    readonly callers: Callers;
    readonly refusals: RefusalAudit;
    /** The certificate of the cluster's authority, in PEM. */
    readonly authority: string | undefined;
    readonly clock: Clock;
  },
): readonly Route[] {
  const { state, keys, callers, refusals, clock } = options;
  const guard = new Guard(callers, clock);
  guard.onKeyUsed = (name) => keys.noteUse(name);
  guard.onFailed = (failed) => auditIfRefused(refusals, failed, options.authority);
  keys.onChange(() => guard.recheck());
  return guard.protect(routes.map((route) => withClusterCheck(route, state.clusterId)));
}

/** Rejects a node that belongs to another cluster. Callers that name no cluster, such as clients, pass. */
function withClusterCheck<Checked extends Route>(route: Checked, clusterId: string): Checked {
  const handle = (input: never, call: CallContext) => {
    const claimed = call.identity.get("quorumfs-cluster");
    if (!claimed || claimed === clusterId) return route.handle(input, call);
    const message = `this is cluster ${clusterId}, but the caller belongs to cluster ${JSON.stringify(claimed.slice(0, 80))}`;
    throw new QuorumError({ code: "permission_denied", message, details: { storeFault: "foreign" } });
  };
  return { ...route, handle };
}
