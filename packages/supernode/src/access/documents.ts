/** Named policies, groups, and the revocations of sessions. */
import {
  type AccessDocument,
  attachedNamesMax,
  checkKeyName,
  compilePolicy,
  formatAccessRule,
  invalidArgument,
  type Log,
  parseAccessRule,
  parseGroup,
  refused,
  type Semaphore,
} from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import type { SetAccessDocumentRequest } from "@quorumfs/proto";
import type { Notice } from "../events/event-log.js";
import { requireRevision } from "../revisions.js";
import type { AccessState } from "./access-state.js";
import { requireDocument } from "./key-identity.js";
import { documentKeyOf } from "./key-store.js";

export interface DocumentsOptions {
  readonly access: AccessState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly notice: Notice;
  readonly log: Log;
}

export class Documents {
  readonly #options: DocumentsOptions;

  constructor(options: DocumentsOptions) {
    this.#options = options;
  }

  list(): AccessDocument[] {
    const documents = [...this.#options.access.documents.values()];
    return documents.filter(({ kind }) => kind !== "revocation").sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * @returns whether it has changed
   * @throws QuorumError `invalid_argument`; `not_found`; `precondition_failed` if what is to be deleted is in use
   */
  async set({ document, dryRun, ifRevision }: SetAccessDocumentRequest, by: string): Promise<boolean> {
    const { access, changes, notice, log } = this.#options;
    const { kind, name = "", text: given = "" } = document ?? {};
    if (kind !== "policy" && kind !== "group") throw invalidArgument("the document must be a policy or a group");
    checkKeyName(name, kind);
    return changes.run(async () => {
      const before = access.documents.get(documentKeyOf({ kind, name }))?.text ?? "";
      if (ifRevision === revisionOf.nothing && before !== "") throw refused(`${kind} ${name} exists already`);
      requireRevision(ifRevision, () => revisionOfDocument(kind, before), `${kind} ${name}`);
      const text = given === "" ? "" : kind === "group" ? this.#checkGroup(given, before) : checkPolicy(given);
      if (text === "") this.#requireUnused(kind, name);
      if (text === before) return false;
      if (dryRun) return true;
      const isRevocation = kind === "group" && text !== "" && parseGroup(text).disabled === true;
      await access.commit({ document: { kind, name, text }, isRevocation });
      const what = text === "" ? "deleted" : before === "" ? "created" : "changed";
      log.info(`${kind}.changed`, { name, text, by });
      notice(`${kind}.changed`, `${kind} ${name} was ${what} by ${by}`, { fields: { name, what, by } });
      return true;
    });
  }

  /** Revokes the sessions of that name which began up to `atMs`. Nothing ever removes a revocation. */
  revokeSessions(name: string, atMs: number, by: string): Promise<void> {
    const { access, changes, notice, log } = this.#options;
    return changes.run(async () => {
      if (Number(access.documents.get(`revocation/${name}`)?.text ?? 0) >= atMs) return;
      await access.commit({ document: { kind: "revocation", name, text: String(atMs) } });
      log.info("session.revoked", { name, by });
      notice("session.revoked", `${name.replace(":", " ")} was logged out by ${by}`, { fields: { name, by } });
    });
  }

  #checkGroup(text: string, before: string): string {
    const group = parseGroup(text);
    // A caller that changes only the rights must not enable the group by accident.
    const disabled = group.disabled ?? (before !== "" && parseGroup(before).disabled);
    const rules = [...new Set(group.rules.map((rule) => formatAccessRule(parseAccessRule(rule))))].sort();
    const policies = [...new Set(group.policies)].sort();
    if (policies.length > attachedNamesMax)
      throw invalidArgument(`a group can have at most ${attachedNamesMax} policies`);
    for (const policy of policies) requireDocument(this.#options.access, "policy", policy);
    return JSON.stringify({ rules, policies, ...(disabled && { disabled }) });
  }

  /** Otherwise a Deny would vanish, and a later document of this name would apply to whoever had this one. */
  #requireUnused(kind: "policy" | "group", name: string): void {
    const { keys, documents } = this.#options.access;
    const users = [...keys.values()].flatMap(({ key: { name: key, identity } }) => {
      const groups = [...(identity?.groups ?? []), ...(identity?.trust?.groupByClaim.values() ?? [])];
      return (kind === "group" ? groups : identity?.policies)?.includes(name) ? key : [];
    });
    for (const group of kind === "policy" ? documents.values() : []) {
      if (group.kind === "group" && parseGroup(group.text).policies.includes(name)) users.push(`group ${group.name}`);
    }
    if (users.length === 0) return;
    const others = users.length > 5 ? ` and ${users.length - 5} more` : "";
    throw refused(`${kind} ${name} is in use; first remove it from ${users.slice(0, 5).join(", ")}${others}`);
  }
}

function revisionOfDocument(kind: "policy" | "group", text: string): string {
  if (text === "") return revisionOf.nothing;
  if (kind === "policy") return revisionOf.policy(text);
  const group = parseGroup(text);
  return revisionOf.group({ ...group, allow: group.rules });
}

function checkPolicy(text: string): string {
  compilePolicy(text, { title: "the policy" });
  return text;
}
