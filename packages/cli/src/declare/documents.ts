/** Named policies and groups as a file declares them: how they are read, and which steps make the cluster match. */
import { isDeepStrictEqual } from "node:util";
import type { GroupInfo, NamedPolicy } from "@quorumfs/client";
import { type AccessRule, checkKeyName, compilePolicy, parseAccessRule, storedAllow } from "@quorumfs/core";
import type { Entry } from "./entry.js";
import type { PlanContext, Step } from "./step.js";

export interface DeclaredPolicy extends NamedPolicy {
  readonly entry: Entry;
}

export interface DeclaredGroup {
  readonly entry: Entry;
  readonly name: string;
  readonly allow: readonly string[] | undefined;
  readonly policies: readonly string[] | undefined;
  readonly disabled: boolean | undefined;
}

/** @throws QuorumError `invalid_argument` */
export function readPolicy(entry: Entry): DeclaredPolicy {
  const { name, policy } = entry.fields(["name", "policy"]);
  if (!name || !policy) throw entry.error("each item of policies needs a name and a policy");
  return { entry, name: name.check(() => checkKeyName(name.text(), "policy")), policy: readPolicyText(policy) };
}

export function readPolicyText(entry: Entry): string {
  const text = readJsonText(entry);
  entry.check(() => compilePolicy(text, { title: "the policy" }));
  return text;
}

/** A document that is given as a map or as JSON text. */
export function readJsonText(entry: Entry): string {
  return entry.isMap ? JSON.stringify(entry.value) : entry.text();
}

/** The inverse of {@link readJsonText}. A policy may begin with a byte order mark, which `trim` removes. */
export function parseJsonText(text: string | undefined): unknown {
  return text ? JSON.parse(text.trim()) : undefined;
}

export function isSameJson(a: string | undefined, b: string | undefined): boolean {
  return isDeepStrictEqual(parseJsonText(a), parseJsonText(b));
}

export function isSameSet(a: readonly string[] = [], b: readonly string[] = []): boolean {
  return isDeepStrictEqual(new Set(a), new Set(b));
}

export function readTexts(entry: Entry | undefined): string[] | undefined {
  return entry?.items().map((item) => item.text());
}

/** @returns the rules to store @throws QuorumError `invalid_argument` */
export function readAllow(
  entry: Entry | undefined,
  check?: (rules: readonly AccessRule[]) => void,
): string[] | undefined {
  return entry?.items().flatMap((item) =>
    item.check(() => {
      const stored = storedAllow([item.text()]);
      check?.(stored.map(parseAccessRule));
      return stored;
    }),
  );
}

/** @throws QuorumError `invalid_argument` */
export function readGroup(entry: Entry): DeclaredGroup {
  const { name, allow, policies, disabled } = entry.fields(["name", "allow", "policies", "disabled"]);
  if (!name) throw entry.error("a group needs a name");
  return {
    entry,
    name: name.check(() => checkKeyName(name.text(), "group")),
    allow: readAllow(allow),
    policies: readTexts(policies),
    disabled: disabled?.flag(),
  };
}

export async function planPolicy(
  { entry, name, policy }: DeclaredPolicy,
  existing: NamedPolicy | undefined,
  { fs, options }: PlanContext,
): Promise<Step[]> {
  if (isSameJson(policy, existing?.policy)) return [];
  // If the cluster would refuse it, this fails before any step has run.
  await fs.access.setPolicy(name, policy, { ...options, dryRun: true });
  const run = async (): Promise<void> => void (await fs.access.setPolicy(name, policy, options));
  return [{ action: existing ? "change" : "create", kind: "policy", name, entry, run }];
}

export function planGroup(
  declared: DeclaredGroup,
  existing: GroupInfo | undefined,
  { fs, options }: PlanContext,
): Step[] {
  const { entry, name, allow = [], policies = [], disabled = existing?.disabled ?? false } = declared;
  const group = { allow, policies, disabled };
  const run = async (): Promise<void> => void (await fs.access.setGroup(name, group, options));
  if (!existing) return [{ action: "create", kind: "group", name, entry, run }];
  const fields = [
    ...(["allow", "policies"] as const).filter((field) => !isSameSet(group[field], existing[field])),
    ...(group.disabled === (existing.disabled ?? false) ? [] : ["disabled"]),
  ];
  return fields.length === 0 ? [] : [{ action: "change", kind: "group", name, fields, entry, run }];
}
