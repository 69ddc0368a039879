/** Access control of this DataNode: follows the cluster's access keys, and rejects unauthorized callers. */
import {
  type AccessKeySet,
  type CancelSignal,
  type ClusterClock,
  type Disk,
  formatAccessRule,
  Identities,
  isSessionRevocation,
  type Log,
  noop,
  noPolicy,
  type Policy,
  QuorumError,
  type Random,
  type Route,
} from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";
import { AccessServiceService, type RememberedKeys } from "@quorumfs/proto";
import {
  AccessKeyStream,
  Callers,
  Guard,
  identityDigestOf,
  type OnRefused,
  verdictOnScraper,
} from "@quorumfs/security";
import { CachedAccessKeys } from "@quorumfs/service/access";
import type { ScraperCheck } from "@quorumfs/service/http";
import { SealedTable } from "@quorumfs/storage";
import type { ClusterStore } from "../cluster-store.js";
import type { LocalNode } from "../local-node.js";
import type { Peers } from "../peers.js";
import type { SuperNode } from "../super-node.js";
import { Revocations } from "./revocations.js";
import { RightsExchange } from "./rights-exchange.js";

export interface NodeAccessOptions {
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly peers: Peers;
  readonly superNode: SuperNode;
  /** Allows every caller to do everything, whatever the cluster requires. */
  readonly insecure: boolean;
  readonly disk: Disk;
  readonly onRefused: OnRefused;
  readonly clock: ClusterClock;
  readonly random: Random;
  readonly log: Log;
}

const forwardTimeoutMs = 3_000;

export class NodeAccess {
  readonly #options: NodeAccessOptions;
  readonly #callers: Callers;
  readonly #guard: Guard;
  readonly #revocations: Revocations;
  readonly #rights: RightsExchange;
  readonly #unsubscribe: () => void;
  #keys: CachedAccessKeys | undefined;

  constructor(options: NodeAccessOptions) {
    const { self, store, insecure, disk, clock, log } = options;
    this.#options = options;
    const cachedKeys = () => this.#keys;
    this.#callers = new Callers({
      clusterId: () => self.member?.clusterId,
      tlsMode: () => (insecure ? "off" : store.view.tlsMode),
      server: () => `datanode/${self.certificateId}`,
      nodeOf: (certificateId) => store.view.nodeWithCertificate(certificateId),
      keys: {
        get isKnown() {
          return cachedKeys()?.isKnown ?? false;
        },
        find: (accessKey) => cachedKeys()?.find(accessKey),
        named: (name, issuedAtMs) => cachedKeys()?.named(name, issuedAtMs),
        get anonymousRules() {
          return cachedKeys()?.anonymousRules ?? [];
        },
        get directory() {
          return cachedKeys()?.directory;
        },
      },
      buckets: {
        bucketPolicy: (bucket) => this.#bucketPolicy(bucket),
        hasPublicBucket: () => cachedKeys()?.directory.identities.hasPublicBucket ?? false,
      },
      clock: {
        // In doubt, go by the machine, so that an operator with the right time can get in to end the doubt.
        wallMs: () => (clock.isInDoubt ? clock.machine : clock).wallMs(),
        get isInDoubt() {
          return clock.isInDoubt;
        },
      },
    });
    this.#guard = new Guard(this.#callers, clock, options.onRefused);
    this.#rights = new RightsExchange({ ...options, keys: cachedKeys });
    this.#revocations = new Revocations({
      file: storedText(disk, "revocations"),
      credentials: () => (this.#keys?.isKnown ? this.#keys.unrevoked : undefined),
      revoke: (name, atMs) => this.#revoke(name, atMs),
      forward: (name, atMs) => this.#forward(name, atMs),
      rightsRevision: () => this.#rights.revision,
      clusterAfter: (position) => store.clusterAfter(position),
      clock,
      log,
    });
    // Check open streams again: in the new view a node may have left, or TLS may be required.
    this.#unsubscribe = store.onInstalled(() => this.#guard.recheck());
  }

  userOf(key: string): string | undefined {
    return this.#keys?.named(key, Infinity)?.identity?.parent?.name;
  }

  /** The revision of the keys that this node enforces; undefined without TLS. */
  get keysRevision(): number | undefined {
    return this.#keys?.rightsRevision;
  }

  /** Undefined if this node does not get the keys. */
  get rememberedKeys(): RememberedKeys | undefined {
    if (this.#keys?.revision === undefined) return undefined;
    const { revision, unrevoked, anonymousRules, directory } = this.#keys;
    const pairs = unrevoked.flatMap((credential) => {
      const { isEnabled, accessKey, createdAtMs, expiresAtMs = 0, rules } = credential;
      const identityDigest = identityDigestOf(directory.identities, credential);
      return isEnabled
        ? { accessKey, createdAtMs, expiresAtMs, rules: rules.map(formatAccessRule), identityDigest }
        : [];
    });
    return { revision, pairs, anonymousRules: anonymousRules.map(formatAccessRule) };
  }

  /** Puts the access check in front of all the node's routes. */
  protect(routes: readonly Route[]): readonly Route[] {
    return this.#guard.protect([...routes, ...this.#revocations.routes, this.#rights.route]);
  }

  readonly checkScraper: ScraperCheck = (scraper) =>
    this.#keys?.isKnown ? verdictOnScraper(this.#callers, scraper) : "unchecked";

  /** Starts watching the access keys if the node has a certificate. Without TLS, no key is required. */
  async start(): Promise<void> {
    const { self, disk, clock, random, log } = this.#options;
    if (self.certificateId === "") {
      await this.#revocations.load();
      return this.refreshKeys();
    }
    this.#keys = new CachedAccessKeys({
      watch: (signal) => this.#watch(signal),
      file: storedText(disk, "keys"),
      onChange: () => {
        this.#guard.recheck();
        this.#rights.spread();
      },
      clock,
      random,
      log,
    });
    await this.#revocations.load();
  }

  /** Fetches the keys at once if the connection to the SuperNode was lost, since they may have changed meanwhile. */
  refreshKeys(): void {
    this.#keys?.reconnectNow();
    if (!this.#keys) void this.#reportRevocations();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    this.#rights.close();
    await this.#keys?.close();
  }

  async *#watch(signal: CancelSignal) {
    const { superNode } = this.#options;
    // This runs every few seconds while no SuperNode answers.
    this.#fetchRevocations(signal);
    const stream = new AccessKeyStream();
    for await (const update of superNode.accessKeys(signal)) {
      const set = stream.add(update);
      if (!set) continue;
      yield set;
      // Report revocations to a SuperNode that missed them, or it would hand the revoked key to new nodes.
      for (const [name, revokedAtMs] of missedBy(set, this.#revocations.all)) {
        await superNode.revokeAccessKey({ name, revokedAtMs });
      }
    }
  }

  /** The view announces a policy, which then comes with the keys. */
  #bucketPolicy(name: string): Policy {
    const bucket = this.#options.store.view.bucketNamed(name);
    if (bucket?.policyRevision === undefined) return noPolicy;
    const policy = this.#keys?.directory.identities.bucketPolicy(bucket.id);
    if (policy && policy.revision >= bucket.policyRevision) return policy.statements;
    const message = "this DataNode has not received the bucket's settings yet";
    throw new QuorumError({ code: "unavailable", message, details: { mayHaveRun: false } });
  }

  /** Without the keys, this node cannot tell which revocations the SuperNode has missed, so it reports all. */
  async #reportRevocations(): Promise<void> {
    const { superNode, log } = this.#options;
    for (const [name, revokedAtMs] of this.#revocations.all) {
      await superNode.revokeAccessKey({ name, revokedAtMs }).catch((thrown: unknown) => {
        const { code, message: reason } = QuorumError.from(thrown);
        if (code !== "not_found") log.warn("access.revocation-not-passed-on", { peer: 0, reason });
      });
    }
  }

  /** Catches up on the revocations, and the changes of keys and buckets, that this node has missed. */
  #fetchRevocations(signal: CancelSignal): void {
    const { peers, store, superNode, random, log } = this.#options;
    const others = [...peers.all()];
    const channel = others[Math.floor(random.fraction() * others.length)]?.bulk;
    const { position } = store.view;
    channel
      ?.unary(AccessServiceService.listRevocations, { position }, { timeoutMs: forwardTimeoutMs, signal })
      .then(async ({ revokedAtMs, rightsRevision = 0, cluster }) => {
        await Promise.all([...revokedAtMs].map(([name, atMs]) => this.#revocations.accept(name, atMs)));
        await this.#rights.catchUp(channel, rightsRevision);
        if (!cluster || (await superNode.isInReach())) return;
        await store.install(cluster);
        log.info("cluster.followed-neighbour", { revision: cluster.revision });
      })
      .catch(noop);
  }

  #revoke(name: string, atMs: number): void {
    if (this.#keys?.revoke(name, atMs)) this.#guard.recheck();
  }

  #forward(name: string, revokedAtMs: number): void {
    const { peers, log } = this.#options;
    for (const peer of peers.all()) {
      peer.bulk
        .unary(AccessServiceService.revokeAccessKey, { name, revokedAtMs }, { timeoutMs: forwardTimeoutMs })
        .catch((thrown: unknown) => {
          log.warn("access.revocation-not-passed-on", { peer: peer.id, reason: QuorumError.from(thrown).message });
        });
    }
  }
}

function missedBy(
  { credentials, documents }: AccessKeySet,
  revocations: ReadonlyMap<string, number>,
): [string, number][] {
  if (revocations.size === 0) return [];
  const identities = new Identities(documents);
  const keys = new Map(credentials.map((credential) => [credential.name, credential]));
  return [...revocations].filter(([name, atMs]) => {
    if (isSessionRevocation(name)) return identities.revokedAtMs(name) < atMs;
    const key = keys.get(name);
    return key !== undefined && key.revokedAtMs < atMs && (key.keyCreatedAtMs ?? 0) <= atMs;
  });
}

/** A text value, kept in the node's own store. */
function storedText(disk: Disk, key: string): PrivateFile {
  const table = new SealedTable(disk.table("access"));
  const rowKey = new TextEncoder().encode(key);
  return {
    path: `the store, row access/${key}`,
    async read() {
      const bytes = table.get(rowKey);
      return bytes && new TextDecoder().decode(bytes);
    },
    async write(text) {
      await disk.commit([table.write(rowKey, new TextEncoder().encode(text))]);
    },
  };
}
