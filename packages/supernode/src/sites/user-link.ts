/**
 * Keeps a switch of sites from undoing a revocation. A copy never sets rights at its source, so if the source has missed
 * a change that may take rights away, both disable the keys that depend on it.
 */
import {
  type AdoptedChanges,
  anonymousName,
  type BucketPolicyDocument,
  hasSeenChange,
  isInternalBucket,
  isSessionRevocation,
  type ItemHistory,
  lastChangeOf,
  type MissedChange,
  refused,
  roleOfRevocation,
  type SiteUsers,
  type UserChanges,
  withChanges,
} from "@quorumfs/core";
import type { FormerUsers } from "./former-users.js";
import type { OfferedUsers } from "./offered-users.js";
import type { RightsOptions, SiteRights } from "./rights.js";

export interface UserLinkOptions extends RightsOptions {
  readonly rights: SiteRights;
  readonly offered: OfferedUsers;
  readonly former: FormerUsers;
}

/** As for S3's signatures. Without a limit, the other site could lock a person out for good. */
const clockSkewMsMax = 15 * 60_000;
/** Nothing removes a revocation, so the other site's must leave room for the policies that a restore brings back. */
const reservedBytes = 1024 * 1024;
const anonymousTitle = `key ${anonymousName}`;

export class UserLink implements SiteUsers {
  readonly #site: string;
  readonly #options: UserLinkOptions;
  #missed: readonly MissedChange[] = [];

  constructor(site: string, options: UserLinkOptions) {
    this.#site = site;
    this.#options = options;
  }

  /** Undefined if no bucket shares users with the site. */
  get offer(): UserChanges | undefined {
    const { keys, offered } = this.#options;
    const roles = this.#buckets().flatMap(({ site }) => (site?.withUsers ? site.role : []));
    if (roles.length === 0) return undefined;
    const given = roles.every((role) => role === "copy") ? [] : [...keys.state.histories];
    const revocations = [...keys.state.documents.values()].filter(({ name }) => this.#isSharedRevocation(name));
    return {
      histories: new Map(given.filter(([title]) => offered.has(title)).map(([title, { ids }]) => [title, ids])),
      missed: roles.includes("copy") ? this.#missed : [],
      revokedSessions: new Map(revocations.map(({ name, text }) => [name, Number(text)])),
    };
  }

  async prepare(titles: readonly string[]): Promise<void> {
    await this.#options.rights.preparePolicy(this.#site);
    await this.#options.former.keep(this.#site, titles);
  }

  wasDeleted(name: string, createdAtMs: number): boolean {
    return this.#options.keys.state.wasDeleted({ name, createdAtMs });
  }

  histories(): ReadonlyMap<string, ItemHistory> {
    return new Map(this.#options.keys.state.histories);
  }

  bucketPolicies(): ReadonlyMap<string, string | undefined> {
    const { state, keys } = this.#options;
    const documents = keys.state.bucketPolicies.map(({ text }) => JSON.parse(text) as BucketPolicyDocument);
    const policies = new Map(documents.map(({ name, policy }) => [name, policy]));
    return new Map(state.buckets.flatMap(({ name }) => (isInternalBucket(name) ? [] : [[name, policies.get(name)]])));
  }

  lastChange(title: string): string {
    return lastChangeOf(this.#idsOf(title));
  }

  ifUnchanged(title: string, id: string, write: () => Promise<unknown>): Promise<void> {
    return this.#options.keys.state.ifUnchanged(title, id, write);
  }

  async adopt(theirs: ReadonlyMap<string, AdoptedChanges>): Promise<void> {
    if (theirs.size === 0) return;
    const { changes, keys, notice } = this.#options;
    await changes.run(() => {
      const merged = [...theirs].map(([title, { ids, note, after }]) => {
        const own = keys.state.histories.get(title);
        const isDisabled = keys.state.keys.get(title.replace("key ", ""))?.key.enabled === false;
        const later = own && after ? own.ids.slice(own.ids.indexOf(after) + 1) : [];
        const isRevokedHere = own?.isRevokedHere && (isDisabled || later.length > 0);
        return [title, { ids: withChanges(withChanges(own?.ids, ids), later), note, isRevokedHere }] as const;
      });
      return keys.state.commit({ histories: new Map(merged) });
    });
    for (const { note } of theirs.values()) if (note) notice("site.changed", note, { fields: { site: this.#site } });
  }

  async reportMissed(missed: readonly MissedChange[]): Promise<void> {
    const { changes, former, offered } = this.#options;
    const dependents = missed.flatMap(({ title }) => offered.dependentsOf(title)).map((name) => `key ${name}`);
    if (dependents.length > 0) await former.keep(this.#site, dependents);
    for (const { title } of missed) await changes.run(() => this.#disableDependents(title, new Map()));
    this.#missed = missed;
  }

  async acceptMissed(missed: readonly MissedChange[]): Promise<void> {
    const { changes, keys, offered, notice } = this.#options;
    for (const { title, id } of missed) {
      if (!offered.has(title) || hasSeenChange(this.#idsOf(title), id)) continue;
      if (title === anonymousTitle) await this.#closeBuckets();
      await changes.run(() => {
        const ids = withChanges(this.#idsOf(title), [id, lastChangeOf(this.#idsOf(title))]);
        return this.#disableDependents(title, new Map([[title, { ...keys.state.histories.get(title), ids }]]));
      });
      const message = `site ${this.#site} had a change to ${title} that this site lacks; repeat it here`;
      notice("site.changed", message, { fields: { site: this.#site } });
    }
  }

  async revokeSessions(revoked: Iterable<readonly [string, number]>): Promise<void> {
    const { keys, documents, clock } = this.#options;
    for (const [name, atMs] of revoked) {
      const isKnown = Number(keys.state.documents.get(`revocation/${name}`)?.text) >= atMs;
      if (isKnown || !this.#isSharedRevocation(name)) continue;
      if (keys.state.freeBytes("documents") <= reservedBytes)
        throw refused("there is no room for the other site's revoked sessions; delete policies or groups");
      await documents.revokeSessions(name, Math.min(atMs, clock.wallMs() + clockSkewMsMax), `site ${this.#site}`);
    }
  }

  /** @param histories stored in the same commit */
  async #disableDependents(title: string, histories: Map<string, ItemHistory>): Promise<void> {
    const { keys, offered, notice } = this.#options;
    const enabled = offered
      .dependentsOf(title)
      .map((name) => keys.get(name))
      .filter(({ key }) => key.enabled);
    for (const { key } of enabled) {
      const own = `key ${key.name}`;
      histories.set(own, {
        ...keys.state.histories.get(own),
        ids: histories.get(own)?.ids ?? withChanges(this.#idsOf(own), []),
        disabledFor: title,
      });
    }
    if (histories.size === 0) return;
    const disabled = enabled.map(
      ({ key, secrets }) => [key.name, { key: { ...key, enabled: false }, secrets }] as const,
    );
    await keys.state.commit({ keys: new Map(disabled), histories });
    for (const [key] of disabled) {
      const message = `access key ${key} was disabled, since the source has missed a change to ${title}`;
      notice("key.disabled", message, { fields: { key, by: `site ${this.#site}` } });
    }
  }

  /** Disabling `anonymous` would also close buckets that are not replicated. */
  async #closeBuckets(): Promise<void> {
    for (const { name } of this.#buckets())
      await this.#options.keys.removeAnonymousRules({ bucket: name, dryRun: false }, `site ${this.#site}`);
  }

  #isSharedRevocation(name: string): boolean {
    const role = roleOfRevocation(name);
    return isSessionRevocation(name) && (role === undefined || this.#options.offered.has(`key ${role}`));
  }

  #idsOf(title: string): readonly string[] | undefined {
    return this.#options.keys.state.histories.get(title)?.ids;
  }

  #buckets() {
    return this.#options.state.buckets.filter(({ site }) => site?.peer === this.#site && site.role !== "off");
  }
}
