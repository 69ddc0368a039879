/** Checks for the JSON documents in a bucket's settings. */
import { invalidArgument } from "../errors/invalid-argument.js";

/** @throws QuorumError `invalid_argument` with this message, unless the condition holds */
export function ensure(condition: boolean, message: string): asserts condition {
  if (!condition) throw invalidArgument(message);
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function hasOnly(value: unknown, names: readonly string[]): value is Record<string, unknown> {
  return isRecord(value) && Object.keys(value).every((name) => names.includes(name));
}

export function isListOf(value: unknown, isValid: (text: string) => boolean): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string" && isValid(item));
}

export function checkTags(tags: unknown, { countMax, owner }: { countMax: number; owner: string }): void {
  ensure(isRecord(tags), `the tags of ${owner} must be pairs like { team: web }; for none, leave the field out`);
  ensure(Object.keys(tags).length <= countMax, `${owner} can have at most ${countMax} tags`);
  for (const [key, value] of Object.entries(tags)) {
    const isWithinLimits = key.length > 0 && key.length <= 128 && typeof value === "string" && value.length <= 256;
    ensure(isWithinLimits, "a tag needs a key of 1 to 128 characters, and a value of at most 256");
  }
}

/**
 * Checks a list of rules with unique ids, and passes each rule to `check`.
 *
 * @param fields the fields that a rule may have
 * @param check also gets the rule's name for error messages, such as `lifecycle rule "logs"`
 */
export function checkRules(
  rules: unknown,
  { kind, countMax, fields }: { kind: string; countMax: number; fields: readonly string[] },
  check: (rule: Record<string, unknown>, name: string) => void,
): void {
  const isWithinLimits = Array.isArray(rules) && rules.length > 0 && rules.length <= countMax;
  ensure(isWithinLimits, `there must be 1 to ${countMax} ${kind} rules`);
  const ids = new Set<string>();
  for (const rule of rules) {
    ensure(hasOnly(rule, fields), `a ${kind} rule can have only ${fields.join(", ")}`);
    const { id } = rule;
    ensure(
      typeof id === "string" && id !== "" && id.length <= 255,
      `a ${kind} rule needs an id of 1 to 255 characters`,
    );
    ensure(!ids.has(id), `two ${kind} rules have the id ${JSON.stringify(id)}`);
    ids.add(id);
    check(rule, `${kind} rule ${JSON.stringify(id)}`);
  }
}
