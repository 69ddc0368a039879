/** Translates between the names of keys, which the audit log has, and those that people know. */
import { keysKnownAs, shownNameOf } from "@quorumfs/core";
import type { AuditFilter } from "@quorumfs/proto";
import type { AccessKeyInfo } from "../model/access-key.js";
import type { AuditEntry } from "../model/audit.js";

export class AuditNames {
  readonly #keys: readonly AccessKeyInfo[];
  readonly #byName: ReadonlyMap<string, AccessKeyInfo>;

  constructor(keys: readonly AccessKeyInfo[]) {
    this.#keys = keys;
    this.#byName = new Map(keys.map((key) => [key.name, key]));
  }

  /** Adds the keys that the filter's key and person stand for. The texts themselves stay: a key may be deleted by now. */
  widen(filter: AuditFilter): AuditFilter {
    const namesOf = (text: string) =>
      text === "" ? [] : [...new Set([text, ...keysKnownAs(text, this.#keys).map(({ name }) => name)])];
    const users = namesOf(filter.person);
    const accounts = this.#keys.filter(({ parent = "" }) => users.includes(parent)).map(({ name }) => name);
    return { ...filter, furtherKeys: namesOf(filter.key).slice(1), keysOfPerson: [...users, ...accounts] };
  }

  describe(entry: AuditEntry): AuditEntry {
    if (entry.key === undefined) return entry;
    const keyLabel = this.#shown(entry.key);
    const user = entry.user ?? this.#byName.get(entry.key)?.parent;
    return { ...entry, ...(keyLabel !== entry.key && { keyLabel }), ...(user && { user: this.#shown(user) }) };
  }

  #shown(name: string): string {
    const key = this.#byName.get(name);
    return key ? shownNameOf(key) : name;
  }
}
