/**
 * Copies another site's policies, groups and keys. A ledger names what the two sites share, and nothing else is changed
 * or deleted. The keys of operators, gateways and sites belong to one cluster.
 */
import { isDeepStrictEqual } from "node:util";
import type { AccessKeyInfo, ExportedAccessKey, QuorumFs } from "@quorumfs/client";
import { parseAccessRule, QuorumError, Semaphore, type SiteLink } from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import { type Destination, StoredJson } from "../stored-json.js";
import { unlessMissing } from "../unless-missing.js";
import { progressBucket } from "./site-bucket.js";

interface UserCopyOptions {
  readonly here: QuorumFs;
  readonly there: () => Promise<QuorumFs>;
  readonly link: SiteLink;
  readonly call: Destination["call"];
}

/** By title, such as `key alice`: hashes of what was copied last, and of the buckets' roles at that time. */
type Ledger = Record<string, string>;

interface Item {
  readonly title: string;
  readonly hash: string;
  /** Equal at both sites if it is the same thing. */
  readonly identity: unknown;
  readonly isLocal?: boolean;
  readonly copyTo: (cluster: QuorumFs) => Promise<unknown>;
  readonly delete: () => Promise<unknown>;
}

export class UserCopy {
  readonly #options: UserCopyOptions;
  readonly #turns = new Semaphore({ unitsMax: 1 });
  /** The round that has not begun yet. All buckets that ask meanwhile share it. */
  #next: Promise<void> | undefined;

  constructor(options: UserCopyOptions) {
    this.#options = options;
  }

  copy(clusterId: string, confirm: () => Promise<unknown>): Promise<void> {
    return (this.#next ??= this.#turns.run(async () => {
      const there = await this.#options.there().finally(() => (this.#next = undefined));
      await this.#copy(there, clusterId, confirm);
    }));
  }

  async #copy(there: QuorumFs, clusterId: string, confirm: () => Promise<unknown>): Promise<void> {
    const { here, link, call } = this.#options;
    if (!link.peer.sharesUsers) throw refusal(`site ${link.peer.name} was added without --users`);
    const flows = link.buckets().filter(({ site }) => site.withUsers);
    if (flows.some(({ site }) => site.role === "source")) {
      // Buckets are handed over one by one.
      const { buckets } = await there.sites.status(call);
      if (!buckets.some(({ site }) => site.withUsers && site.role === "source" && site.peerCluster === clusterId))
        return;
      throw refusal("both sites have a source with --users; turn it off at one with --no-users");
    }
    const file = new StoredJson<Ledger>({ cluster: here, call }, `${progressBucket}/users/${link.peer.clusterId}`);
    const stored = (await file.read()) ?? {};
    // What this site has once given to the other may have been deleted there since.
    const given = await new StoredJson<Ledger>({ cluster: there, call }, `${progressBucket}/users/${clusterId}`).read();
    const ledger = { ...stored };
    const [wanted, present] = await Promise.all([this.#itemsOf(there), this.#itemsOf(here)]);
    const isShared = ({ title, isLocal }: Item) => !isLocal && Boolean(stored[title] ?? given?.[title]);
    const gone = [...present.values()].filter(
      (item) => isShared(item) && (wanted.get(item.title)?.isLocal ?? !wanted.has(item.title)),
    );
    // This site may have changed them while it had another role, so a new role compares them all again.
    const roles = digestOf(flows.map(({ site }) => site.since));
    const changed = [...wanted.values()].filter(
      ({ title, hash, isLocal }) => !isLocal && (ledger[title] !== hash + roles || !present.has(title)),
    );
    if (gone.length + changed.length === 0) return;
    await confirm();
    const remove = async (item: Item) => {
      await unlessMissing(item.delete());
      ledger[item.title] = "";
    };
    const isKey = ({ title }: Item) => title.startsWith("key ");

    try {
      for (const item of gone.filter(isKey)) await remove(item);
      for (const item of changed) {
        const own = present.get(item.title);
        const isOther = own !== undefined && own.identity !== item.identity;
        // Go no further: under another policy or parent, a key could do more than at its own site.
        if (isOther && !isShared(own)) throw refusal(`each site has its own ${item.title}; delete one of them`);
        if (isOther && isKey(own)) await unlessMissing(own.delete());
        if (own?.hash !== item.hash) await item.copyTo(here);
        ledger[item.title] = item.hash + roles;
      }
      for (const item of gone.filter((one) => !isKey(one)).toReversed()) await remove(item);
    } finally {
      if (!isDeepStrictEqual(ledger, stored)) await file.write(ledger);
    }
  }

  /** Each comes after those that it may name. */
  async #itemsOf({ keys, access }: QuorumFs): Promise<ReadonlyMap<string, Item>> {
    const { call } = this.#options;
    const [listed, groups, policies] = [await keys.list(call), await access.groups(call), await access.policies(call)];
    const local = new Set(listed.filter(isLocalKey).map(({ name }) => name));
    // An export is recorded as an event, so it waits until a key has changed.
    let exported: Promise<readonly ExportedAccessKey[]> | undefined;
    const items: Item[] = [
      ...policies.map(({ name, policy }) => ({
        title: `policy ${name}`,
        hash: digestOf(policy),
        identity: policy,
        copyTo: (to: QuorumFs) => to.access.setPolicy(name, policy, call),
        delete: () => access.deletePolicy(name, call),
      })),
      ...groups.map((group) => ({
        title: `group ${group.name}`,
        hash: digestOf(group),
        identity: digestOf([group.allow, group.policies]),
        copyTo: (to: QuorumFs) => to.access.setGroup(group.name, { ...group, disabled: group.disabled ?? false }, call),
        delete: () => access.deleteGroup(group.name, call),
      })),
      ...listed
        .toSorted((a, b) => Number(!b.parent) - Number(!a.parent))
        .map((key) => ({
          title: `key ${key.name}`,
          hash: digestOf({ ...key, lastUsedAt: undefined }),
          identity: key.createdAt.getTime(),
          isLocal: local.has(key.parent ?? key.name),
          async copyTo(to: QuorumFs) {
            const withSecrets = (await (exported ??= keys.export(call))).find(({ name }) => name === key.name);
            if (withSecrets) await to.keys.import(withSecrets, { ...call, replaces: true });
          },
          delete: () => keys.delete(key.name, call),
        })),
    ];
    return new Map(items.map((item) => [item.title, item]));
  }
}

function isLocalKey({ name, allow, isGateway }: AccessKeyInfo): boolean {
  return (
    isGateway ??
    (/^(site|gateway)-[\da-f]{16}$/.test(name) ||
      allow.some((rule) => parseAccessRule(rule).rights.includes("operate")))
  );
}

function refusal(reason: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message: `users are not copied: ${reason}` });
}
