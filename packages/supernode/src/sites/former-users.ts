/**
 * What the source's users were when a copy took a snapshot of its own. An intruder's changes to them arrive like any
 * others, so the first change to an item after each such snapshot keeps the state that it replaces.
 */
import { anonymousName, isReadOnlyHere, parseGroup, refused } from "@quorumfs/core";
import { AccessKeySecrets, type Bucket, type RestoreUsersRequest, type RestoreUsersResponse } from "@quorumfs/proto";
import type { StoredKey } from "../access/access-state.js";
import { requireDocument } from "../access/key-identity.js";
import type { OfferedUsers } from "./offered-users.js";
import type { RightsOptions } from "./rights.js";

/**
 * A row is named `KIND/SITE/TIME/TITLE`, by the time of the snapshot. It is empty if the item did not exist. A `former`
 * row has its state at the snapshot, and a `replaced` one its state before that snapshot was restored.
 */
type RowKind = "former" | "replaced";
const prefixOf = (kind: RowKind, site: string) => `${kind}/${site}/`;

interface Saved {
  readonly title: string;
  readonly kind: string;
  readonly name: string;
  readonly bytes: Uint8Array;
}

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
      const stored = this.#rows("former", site);
      const rows = new Map<string, Uint8Array | undefined>();
      // A snapshot needs only the first row of each item from its time on.
      const served = new Set<string>();
      for (const { row, atMs, title } of stored.toSorted((a, b) => a.atMs - b.atMs)) {
        const snapshotMs = times.findLast((timeMs) => timeMs <= atMs);
        if (snapshotMs === undefined || served.has(`${snapshotMs}/${title}`)) rows.set(row, undefined);
        served.add(`${snapshotMs}/${title}`);
      }
      for (const { row, atMs } of this.#rows("replaced", site)) if (!times.includes(atMs)) rows.set(row, undefined);
      const newestMs = times.at(-1);
      if (newestMs !== undefined) {
        const kept = new Set(stored.filter(({ atMs }) => atMs >= newestMs).map(({ title }) => title));
        // A user's service accounts are deleted with it.
        const changing = new Set(titles);
        const accounts = keys.state.accountsOf((parent) => changing.has(`key ${parent}`));
        for (const title of [...titles, ...accounts.map((name) => `key ${name}`)])
          if (!kept.has(title)) rows.set(`${prefixOf("former", site)}${newestMs}/${title}`, this.#encode(title));
      }
      if (rows.size > 0) await keys.state.commit({ rows });
    });
  }

  preview(request: RestoreUsersRequest): Promise<RestoreUsersResponse> {
    return this.#options.changes.run(async () => this.#plan(request).result);
  }

  /** Undoes the other site's changes since that snapshot. It deletes nothing. */
  async restore(request: RestoreUsersRequest, by: string): Promise<RestoreUsersResponse> {
    const { keys, documents, changes, notice } = this.#options;
    const plan = await changes.run(async () => {
      const planned = this.#plan(request);
      const titles = [...planned.result.restored, ...planned.result.disabled];
      const rows = new Map(titles.map((title) => [planned.undoPrefix + title, this.#encode(title)]));
      if (rows.size > 0 && !request.undo) await keys.state.commit({ rows });
      return planned;
    });
    for (const { kind, name, bytes } of plan.documents) {
      const stored = Buffer.from(bytes).toString();
      const text = kind === "group" ? JSON.stringify({ disabled: false, ...parseGroup(stored) }) : stored;
      await documents.set({ document: { kind, name, text }, dryRun: false }, by);
    }
    await changes.run(async () => {
      // Anew, since the lock was released. In one commit, since the intruder may have moved a secret to another key.
      const { changedKeys, result } = this.#plan(request);
      if (changedKeys.size > 0) await keys.state.commit({ keys: changedKeys });
      const cause = `${request.undo ? "undoing " : ""}a restore of snapshot ${request.snapshot}`;
      for (const key of changedKeys.keys()) {
        const what = result.disabled.includes(`key ${key}`) ? "disabled" : "changed";
        notice(`key.${what}`, `access key ${key} was ${what} by ${by}, in ${cause}`, { fields: { key, by } });
      }
    });
    return plan.result;
  }

  /** Changes nothing, and throws if anything would be refused. */
  #plan({ bucket: name, snapshot, undo }: RestoreUsersRequest) {
    const { state, keys } = this.#options;
    const bucket = state.requireBucket(name);
    const sinceMs = ownSnapshotsOf(bucket).find((one) => one.name === snapshot)?.createdAtMs;
    if (!bucket.site || sinceMs === undefined)
      throw refused(`name a snapshot that this site took while ${name} was a copy; see quorumfs snapshot list ${name}`);
    if (isReadOnlyHere(bucket)) throw refused(`bucket ${name} is read-only at this site; promote it first`);
    const rows = undo
      ? this.#rows("replaced", bucket.site.peer).filter(({ atMs }) => atMs === sinceMs)
      : this.#rows("former", bucket.site.peer).filter(({ atMs }) => atMs >= sinceMs);
    const earliest = new Map(rows.sort((a, b) => b.atMs - a.atMs).map(({ title, row }) => [title, row]));
    const saved = [...earliest].map(([title, row]): Saved => {
      const [kind = "", item = ""] = title.split(" ");
      return { title, kind, name: item, bytes: keys.state.row(row) };
    });
    const ofKind = (kind: string) => saved.filter((one) => one.kind === kind);
    const documents = [...ofKind("policy"), ...ofKind("group")].filter(
      ({ title, bytes }) =>
        bytes.length > 0 && Buffer.compare(bytes, this.#encode(title)) !== 0 && !this.#isRevokedHere(title),
    );
    const changedKeys = this.#changedKeys(ofKind("key"));
    this.#requireValid(changedKeys, documents);
    const changed = [...documents, ...ofKind("key").filter((one) => changedKeys.has(one.name))];
    const titlesOf = (some: readonly Saved[]) => some.map(({ title }) => title).sort();
    const dependents = new Set(documents.flatMap(({ title }) => this.#offered.dependentsOf(title)));
    for (const account of keys.state.accountsOf((parent) => dependents.has(parent) || changedKeys.has(parent)))
      dependents.add(account);
    const result = {
      restored: titlesOf(changed.filter(({ bytes }) => bytes.length > 0)),
      disabled: titlesOf(changed.filter(({ bytes }) => bytes.length === 0)),
      affected: [...dependents].flatMap((key) => (changedKeys.has(key) ? [] : `key ${key}`)).sort(),
      deleted: [],
    };
    return { documents, changedKeys, result, undoPrefix: `${prefixOf("replaced", bucket.site.peer)}${sinceMs}/` };
  }

  #changedKeys(saved: readonly Saved[]): Map<string, StoredKey> {
    const { keys, clock } = this.#options;
    const present = keys.state.keys;
    const nowMs = clock.wallMs();
    // A deleted key returns as a new one with the old secret, so its tombstones at both sites stay true.
    const createdAtMsOf = (name: string) => present.get(name)?.key.createdAtMs ?? nowMs;
    const wanted = new Map<string, StoredKey>();
    const newer: StoredKey[] = [];
    for (const { title, name, bytes } of saved) {
      const own = present.get(name);
      // Operators and public access are this site's own business.
      if (name === anonymousName || (own && !this.#offered.has(title))) continue;
      const { key, secrets } = AccessKeySecrets.decode(bytes);
      if (own && !key) newer.push(own);
      const isRevoked = this.#isRevokedHere(title);
      if (!key || (isRevoked && (!own || own.key.revokedAtMs > key.revokedAtMs))) continue;
      if (key.identity?.parent) key.identity.parentCreatedAtMs = createdAtMsOf(key.identity.parent);
      const enabled = key.enabled && !(isRevoked && !own?.key.enabled);
      wanted.set(name, { key: { ...key, enabled, createdAtMs: createdAtMsOf(name) }, secrets });
    }
    const restoredIds = new Set([...wanted.values()].flatMap(({ secrets }) => [...secrets.keys()]));
    for (const { key, secrets } of newer) {
      wanted.set(key.name, {
        key: { ...key, enabled: false, pairs: key.pairs.filter(({ accessKey }) => !restoredIds.has(accessKey)) },
        secrets: new Map([...secrets].filter(([accessKey]) => !restoredIds.has(accessKey))),
      });
    }
    const isOrphan = ({ key: { identity } }: StoredKey) =>
      identity?.parent && !wanted.has(identity.parent) && !present.has(identity.parent);
    return new Map(
      [...wanted].filter(([name, one]) => !isOrphan(one) && !encodeKey(one).equals(encodeKey(present.get(name)))),
    );
  }

  #isRevokedHere(title: string): boolean {
    return this.#options.keys.state.histories.get(title)?.isRevokedHere === true;
  }

  #requireValid(changed: ReadonlyMap<string, StoredKey>, documents: readonly Saved[]): void {
    const { state } = this.#options.keys;
    const others = [...state.keys.values()].filter(({ key }) => !changed.has(key.name));
    const owners = new Map(
      others.flatMap(({ key }) => key.pairs.map(({ accessKey }) => [accessKey, key.name] as const)),
    );
    const returning = new Set(documents.map(({ title }) => title));
    const requireAll = (kind: "group" | "policy", names: readonly string[] = []) => {
      for (const name of names) if (!returning.has(`${kind} ${name}`)) requireDocument(state, kind, name);
    };
    for (const { name, pairs, identity } of [...changed.values()].map(({ key }) => key)) {
      requireAll("group", identity?.groups);
      requireAll("policy", identity?.policies);
      const owner = pairs.map(({ accessKey }) => owners.get(accessKey)).find(Boolean);
      if (owner) throw refused(`access key ${owner} has the id of ${name}; delete it, and try again`);
    }
  }

  #encode(title: string): Uint8Array {
    const { keys, documents } = this.#options.keys.state;
    const [kind, name = ""] = title.split(" ");
    return kind === "key" ? encodeKey(keys.get(name)) : Buffer.from(documents.get(`${kind}/${name}`)?.text ?? "");
  }

  #rows(kind: RowKind, site: string) {
    return this.#options.keys.state.rowNames(prefixOf(kind, site)).map((row) => {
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
