/**
 * What the source's users were when a copy took a snapshot of its own. An intruder's changes to them arrive like any
 * others, so the first change to an item after each such snapshot keeps the state that it replaces.
 */
import { anonymousName, isReadOnlyHere, parseGroup, type RestoredUsers } from "@quorumfs/core";
import { AccessKeySecrets, type Bucket } from "@quorumfs/proto";
import type { StoredKey } from "../access/access-state.js";
import { requireDocument } from "../access/key-identity.js";
import type { OfferedUsers } from "./offered-users.js";
import type { RightsOptions } from "./rights.js";
import { refused } from "./roles.js";

/** A row is named `former/SITE/TIME/TITLE`, by the time of the snapshot. It is empty if the item did not exist. */
const prefixOf = (site: string) => `former/${site}/`;

export class FormerUsers {
  readonly #options: RightsOptions;
  readonly #offered: OfferedUsers;

  constructor(options: RightsOptions, offered: OfferedUsers) {
    this.#options = options;
    this.#offered = offered;
  }

  /** Call before that site changes these items. Also drops what no snapshot needs any more. */
  keep(site: string, titles: readonly string[]): Promise<void> {
    const { state, changes, keys } = this.#options;
    return changes.run(async () => {
      const snapshots = state.buckets.filter((bucket) => bucket.site?.peer === site).flatMap(ownSnapshotsOf);
      const times = snapshots.map(({ createdAtMs }) => createdAtMs).sort((a, b) => a - b);
      const stored = this.#rows(site);
      const rows = new Map<string, Uint8Array | undefined>();
      // A snapshot needs only the first row of each item from its time on.
      const served = new Set<string>();
      for (const { row, atMs, title } of stored.toSorted((a, b) => a.atMs - b.atMs)) {
        const snapshotMs = times.findLast((timeMs) => timeMs <= atMs);
        if (snapshotMs === undefined || served.has(`${snapshotMs}/${title}`)) rows.set(row, undefined);
        served.add(`${snapshotMs}/${title}`);
      }
      const newestMs = times.at(-1);
      if (newestMs !== undefined) {
        const kept = new Set(stored.filter(({ atMs }) => atMs >= newestMs).map(({ title }) => title));
        // A user's service accounts are deleted with it.
        const changing = new Set(titles);
        const accounts = keys.state.accountsOf((parent) => changing.has(`key ${parent}`));
        for (const title of [...titles, ...accounts.map((name) => `key ${name}`)])
          if (!kept.has(title)) rows.set(`${prefixOf(site)}${newestMs}/${title}`, this.#encode(title));
      }
      if (rows.size > 0) await keys.state.commit({ rows });
    });
  }

  /** Undoes the other site's changes since that snapshot. Groups and policies that it has added stay. */
  async restore(name: string, { snapshot, by }: { snapshot: string; by: string }): Promise<RestoredUsers> {
    const { state, keys, documents, changes, notice } = this.#options;
    const bucket = state.requireBucket(name);
    const sinceMs = ownSnapshotsOf(bucket).find((one) => one.name === snapshot)?.createdAtMs;
    if (!bucket.site || sinceMs === undefined)
      throw refused(`name a snapshot that this site took while ${name} was a copy; see quorumfs snapshot list ${name}`);
    if (isReadOnlyHere(bucket)) throw refused(`bucket ${name} is read-only at this site; promote it first`);
    const later = this.#rows(bucket.site.peer).filter(({ atMs }) => atMs >= sinceMs);
    const earliest = new Map(later.sort((a, b) => b.atMs - a.atMs).map(({ title, row }) => [title, row]));
    const items = [...earliest].map(([title, row]) => {
      const [kind = "", item = ""] = title.split(" ");
      return { title, kind, name: item, bytes: keys.state.row(row) };
    });
    const restored: string[] = [];
    for (const kind of ["policy", "group"]) {
      for (const item of items.filter((one) => one.kind === kind && one.bytes.length > 0)) {
        const stored = Buffer.from(item.bytes).toString();
        const text = kind === "group" ? JSON.stringify({ disabled: false, ...parseGroup(stored) }) : stored;
        if (await documents.set({ document: { kind, name: item.name, text }, dryRun: false }, by))
          restored.push(item.title);
      }
    }
    const deleted: string[] = [];
    for (const [key, stored] of await changes.run(() =>
      this.#restoreKeys(items.filter(({ kind }) => kind === "key")),
    )) {
      (stored ? restored : deleted).push(`key ${key}`);
      const message = `access key ${key} was ${stored ? `restored from snapshot ${snapshot}` : "deleted"} by ${by}`;
      notice(stored ? "key.changed" : "key.deleted", message, { fields: { key, by } });
    }
    return { restored: restored.sort(), deleted: deleted.sort() };
  }

  /** In one commit, since the intruder may have moved a secret from one key to another. */
  async #restoreKeys(
    items: readonly { name: string; bytes: Uint8Array }[],
  ): Promise<Map<string, StoredKey | undefined>> {
    const { keys, clock } = this.#options;
    const present = keys.state.keys;
    const nowMs = clock.wallMs();
    // A deleted key returns as a new one with the old secret, so its tombstones at both sites stay true.
    const createdAtMsOf = (name: string) => present.get(name)?.key.createdAtMs ?? nowMs;
    const wanted = new Map<string, StoredKey | undefined>();
    for (const { name, bytes } of items) {
      // Operators and public access are this site's own business.
      if (name === anonymousName || (present.has(name) && !this.#offered.has(`key ${name}`))) continue;
      const { key, secrets } = AccessKeySecrets.decode(bytes);
      if (key?.identity?.parent) key.identity.parentCreatedAtMs = createdAtMsOf(key.identity.parent);
      wanted.set(name, key && { key: { ...key, createdAtMs: createdAtMsOf(name) }, secrets });
    }
    const after = new Map([...present, ...wanted]);
    for (const [name, stored] of after)
      if (stored?.key.identity?.parent && !after.get(stored.key.identity.parent)) wanted.set(name, undefined);
    const changed = new Map([...wanted].filter(([name, one]) => !encodeKey(one).equals(encodeKey(present.get(name)))));
    this.#requireValid(changed);
    const tombstones = [...changed].flatMap(([name, stored]) => (stored ? [] : keys.get(name).key));
    if (changed.size > 0) await keys.state.commit({ keys: changed, tombstones });
    return changed;
  }

  #requireValid(changed: ReadonlyMap<string, StoredKey | undefined>): void {
    const { state } = this.#options.keys;
    const others = [...state.keys.values()].filter(({ key }) => !changed.has(key.name));
    const owners = new Map(
      others.flatMap(({ key }) => key.pairs.map(({ accessKey }) => [accessKey, key.name] as const)),
    );
    for (const { name, pairs, identity } of [...changed.values()].flatMap((stored) => stored?.key ?? [])) {
      for (const group of identity?.groups ?? []) requireDocument(state, "group", group);
      for (const policy of identity?.policies ?? []) requireDocument(state, "policy", policy);
      const owner = pairs.map(({ accessKey }) => owners.get(accessKey)).find(Boolean);
      if (owner) throw refused(`access key ${owner} has the id of ${name}; delete it, and try again`);
    }
  }

  #encode(title: string): Uint8Array {
    const { keys, documents } = this.#options.keys.state;
    const [kind, name = ""] = title.split(" ");
    return kind === "key" ? encodeKey(keys.get(name)) : Buffer.from(documents.get(`${kind}/${name}`)?.text ?? "");
  }

  #rows(site: string) {
    return this.#options.keys.state.rowNames(prefixOf(site)).map((row) => {
      const [time, title = ""] = row.split("/").slice(2);
      return { row, atMs: Number(time), title };
    });
  }
}

function ownSnapshotsOf({ snapshots }: Bucket) {
  return snapshots?.list.filter(({ own }) => own) ?? [];
}

function encodeKey(key: StoredKey | undefined): Buffer {
  return Buffer.from(key ? AccessKeySecrets.encode(key).finish() : []);
}
