/** Translates between access rules as people write them, and as they are stored. `path-scope.ts` has the difference. */
import { fileOfPrefix, storedPrefixes, writtenPrefix } from "../file/path-scope.js";
import { type AccessRule, formatAccessRule, parseAccessRule } from "./access-rule.js";

/** The stored form of a key's rule, in which `purge` and `bypass` have a rule of their own. */
export function storedRules(rule: AccessRule): string[] {
  // `all` includes `purge` without naming it.
  const isAll = formatAccessRule(rule).startsWith("all");
  const separate = rule.rights.filter((right) => right === "bypass" || (right === "purge" && !isAll));
  const others = rule.rights.filter((right) => !separate.some((other) => other === right));
  return [others, separate].filter(({ length }) => length > 0).map((rights) => formatAccessRule({ ...rule, rights }));
}

/** @throws QuorumError `invalid_argument` */
export function storedAllow(written: readonly string[]): string[] {
  return written.flatMap((text) => {
    const start = text.indexOf("/") + 1;
    if (start === 0) return [formatAccessRule(parseAccessRule(text))];
    // A mistake is reported with the user's own text.
    const rule = parseAccessRule(text.replace(/\*$/, ""));
    return storedPrefixes(text.slice(start)).map((prefix) => formatAccessRule({ ...rule, prefix }));
  });
}

/** The inverse of {@link storedAllow}. */
export function writtenAllow(stored: readonly string[]): string[] {
  return writtenAccessRules(stored.map(parseAccessRule)).map(formatAccessRule);
}

/** A key, a group or the like, with {@link writtenAllow}. */
export function withWrittenAllow<Holder extends { readonly allow: readonly string[] }>(holder: Holder): Holder {
  return { ...holder, allow: writtenAllow(holder.allow) };
}

/** Only for showing and editing: the `prefix` of each result is a path as people write it. */
export function writtenAccessRules(rules: readonly AccessRule[]): AccessRule[] {
  const names = new Map<AccessRule, string>();
  for (const rule of rules) {
    const file = fileOfPrefix(rule.prefix);
    if (file !== undefined && rules.some((other) => other.prefix === `${file}/` && hasRightsOf(other, rule)))
      names.set(rule, file);
  }
  const isInName = (rule: AccessRule): boolean =>
    [...names].some(([other, name]) => rule.prefix === `${name}/` && hasRightsOf(other, rule));
  return rules
    .filter((rule) => !isInName(rule))
    .map((rule) => ({ ...rule, prefix: names.get(rule) ?? writtenPrefix(rule.prefix) }));
}

function hasRightsOf(rule: AccessRule, other: AccessRule): boolean {
  return rule.bucket === other.bucket && other.rights.every((right) => rule.rights.includes(right));
}
