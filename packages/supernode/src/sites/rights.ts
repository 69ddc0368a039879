/**
 * Gives another site no more rights here than its buckets need: through the rules of its key, and through a policy for
 * the users who came from it. Both are ordinary ones, so DataNodes and gateways know nothing of this.
 */
import {
  actionsReservedAtCopy,
  bucketsFromOtherSites,
  isReadOnlyHere,
  isSiteKeyName,
  pause,
  type Principal,
  QuorumError,
  Semaphore,
  siteKeyName,
  siteLedgerName,
  sitePolicyName,
} from "@quorumfs/core";
import { type AccessKey, type Bucket, SetAccessKeyRequest } from "@quorumfs/proto";
import type { AccessKeys } from "../access/access-keys.js";
import type { Documents } from "../access/documents.js";
import type { RolesOptions } from "./roles.js";

export interface RightsOptions extends RolesOptions {
  readonly keys: AccessKeys;
  readonly documents: Documents;
}

const by = "the SuperNode";
const retryAfterMs = 2000;
/** A policy needs a statement, and nothing asks for this action. */
const lifted = { Sid: "LiftedByHandover", Effect: "Deny", Action: "s3:GetObjectTorrent", Resource: "*" };

export class SiteRights {
  readonly #options: RightsOptions;
  readonly #turns = new Semaphore({ unitsMax: 1 });
  /** By name, also those whose last bucket has gone since. */
  readonly #sites = new Set<string>();

  constructor(options: RightsOptions) {
    this.#options = options;
  }

  /** The name of the caller's key, if it is that of a site. */
  siteKeyOf(principal: Principal | undefined): string | undefined {
    const key = principal?.kind === "key" ? this.#options.keys.state.keys.get(principal.name)?.key : undefined;
    return key && isOfSite(key) ? key.name : undefined;
  }

  /** The buckets that the site with this key may copy. */
  offeredTo(key: string): readonly Bucket[] {
    return this.#options.state.buckets.filter(
      ({ site }) => (site?.role === "source" || site?.role === "demoted") && siteKeyName(site.peerCluster) === key,
    );
  }

  /** Follows the buckets' roles until the leader stops. */
  async run(): Promise<void> {
    const { state, clock, stopping, log } = this.#options;
    while (!stopping.aborted) {
      const changed = (state.isConfirmed ? state.changed : state.heartbeatReceived).next(stopping);
      try {
        if (state.isConfirmed) await this.update();
        await changed;
      } catch (thrown) {
        if (!stopping.aborted) log.warn("site.failed", { reason: QuorumError.from(thrown).message });
        await pause(clock, retryAfterMs, stopping);
      }
    }
  }

  update(): Promise<void> {
    const { state, keys } = this.#options;
    return this.#turns.run(async () => {
      for (const { key } of keys.state.keys.values()) if (isOfSite(key)) await this.#updateKey(key);
      for (const { site } of state.buckets) if (site) this.#sites.add(site.peer);
      for (const site of this.#sites)
        if (keys.state.documents.has(`policy/${sitePolicyName(site)}`)) await this.#updatePolicy(site);
    });
  }

  /** Makes sure that the site's policy exists. */
  preparePolicy(site: string): Promise<void> {
    return this.#turns.run(() => this.#updatePolicy(site));
  }

  async #updateKey({ name, rules: before }: AccessKey): Promise<void> {
    const rules = [...new Set(this.offeredTo(name).flatMap(rulesToCopy))].sort();
    if (rules.join() === before.toSorted().join()) return;
    await this.#options.keys.set(SetAccessKeyRequest.fromPartial({ name, rules, identity: { clearsRules: true } }), by);
  }

  async #updatePolicy(site: string): Promise<void> {
    const { state, keys, documents } = this.#options;
    const name = sitePolicyName(site);
    const before = keys.state.documents.get(`policy/${name}`)?.text ?? "";
    const Statement = confinementOf(site, state.buckets, before);
    const text = JSON.stringify({ Version: "2012-10-17", Statement });
    if (text === before) return;
    await documents.set({ document: { kind: "policy", name, text }, dryRun: false }, by);
  }
}

function isOfSite({ name, identity }: AccessKey): boolean {
  return isSiteKeyName(name) && !identity?.parent && !identity?.trust;
}

function rulesToCopy({ name, site }: Bucket): readonly string[] {
  const ledger = site?.withUsers ? [`read:${siteLedgerName(site.peerCluster)}`] : [];
  // The second rule shows only whether this cluster has named keys.
  return [`read,list:${name}`, "list:.named-keys", ...ledger];
}

/**
 * A handover makes this site the users' home. A forced promotion does not, since it may follow an attack.
 *
 * @param before the policy's present text
 */
function confinementOf(site: string, all: readonly Bucket[], before: string): readonly object[] {
  const arrived = bucketsFromOtherSites(all);
  const shared = arrived.filter((bucket) => bucket.site?.peer === site);
  const hasCopies = shared.some(isReadOnlyHere);
  const isHandedOver = !hasCopies && !shared.some((bucket) => bucket.site?.isForced);
  if (shared.length > 0 ? isHandedOver : before.includes(lifted.Sid)) return [lifted];
  // They keep a bucket that is now replicated to a third site.
  const open = arrived.filter((one) => one.site?.peer === site || before.includes(`:::${one.name}"`));
  const NotResource = open.flatMap(({ name }) => [`arn:aws:s3:::${name}`, `arn:aws:s3:::${name}/*`]);
  const others = open.length > 0 ? { NotResource } : { Resource: "*" };
  return [
    { Sid: "OnlyReplicatedBuckets", Effect: "Deny", NotAction: "s3:ListAllMyBuckets", ...others },
    ...(hasCopies
      ? [{ Sid: "CopiesAreForOperators", Effect: "Deny", Action: actionsReservedAtCopy, Resource: "*" }]
      : []),
  ];
}
