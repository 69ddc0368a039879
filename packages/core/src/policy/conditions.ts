/** The Condition of a statement. All of its operators and keys must hold; of the values for one key, any may match. */
import { withoutKeyPrefix } from "../access/named-keys.js";
import { parseIsoTime } from "./adapters/iso-time.js";
import {
  type ConditionKey,
  conditionKeyNamed,
  keyInMinio,
  kmsKeyIdName,
  variableNames,
  variableOf,
} from "./condition-keys.js";
import { existingTagPrefix, hasExistingTags, unknownTags } from "./existing-tags.js";
import { isInRange, parseIpRange } from "./ip-range.js";
import { Pattern } from "./pattern.js";
import { PolicyElement } from "./element.js";
import type { Question, Statement } from "./question.js";

export interface Condition {
  /**
   * Undefined if that depends on a fact that a partial request lacks. If the request can be read in several ways, one
   * of them is enough for a Deny, and an Allow needs all.
   */
  holds(question: Question, effect: Statement["effect"]): boolean | undefined;
  readonly isAboutExistingTags: boolean;
  /** It asks for a snapshot by its `s3:VersionId`. */
  readonly namesSnapshots: boolean;
  /** Only certain callers can meet it, so a statement for everybody is not public. */
  readonly selectsCallers: boolean;
  /** Set if it allows only listings whose prefixes match one of these. */
  readonly listPatterns: readonly Pattern[] | undefined;
}

type Test = (actual: string, question: Question) => boolean;

interface Operator {
  /** The types of key that it can compare. */
  readonly types: readonly ConditionKey["type"][];
  readonly testFor: (expected: PolicyElement) => Test;
  readonly isNegated?: boolean;
}

/** Parses a text that may have variables. */
export function patternAt(element: PolicyElement, text: string, hasWildcards = true): Pattern {
  const variableNamed = (name: string): string => {
    const known = variableNames.find((candidate) => candidate.toLowerCase() === name.toLowerCase());
    if (known) return known;
    throw element.error(`has the variable ${JSON.stringify(name.slice(0, 80))}; use ${variableNames.join(", ")}`);
  };
  return Pattern.parse(text, { hasWildcards, variableNamed });
}

function textOperator({ hasWildcards = false, ignoresCase = false }): Operator {
  const fold = (text: string): string => (ignoresCase ? text.toLowerCase() : text);
  return {
    types: ["string", "number", "boolean", "address"],
    testFor: (expected) => {
      const pattern = patternAt(expected, fold(expected.text), hasWildcards);
      return (actual, { identity }) =>
        pattern.matches(fold(actual), (name) => fold(variableOf(identity, name) ?? "")) === true;
    },
  };
}

function numberAt(element: PolicyElement): number {
  if (/^-?\d+(\.\d+)?$/.test(element.text)) return Number(element.text);
  throw element.unsupported("a number");
}

function secondsAt(element: PolicyElement): number {
  const seconds = /^\d+$/.test(element.text) ? Number(element.text) : parseIsoTime(element.text) / 1000;
  if (Number.isNaN(seconds)) throw element.unsupported("a time such as 2030-12-31T12:00:00Z");
  return seconds;
}

function booleanAt(element: PolicyElement): string {
  const text = element.text.toLowerCase();
  if (text === "true" || text === "false") return text;
  throw element.unsupported("true or false");
}

const comparisons: Readonly<Record<string, (actual: number, expected: number) => boolean>> = {
  Equals: (actual, expected) => actual === expected,
  LessThan: (actual, expected) => actual < expected,
  LessThanEquals: (actual, expected) => actual <= expected,
  GreaterThan: (actual, expected) => actual > expected,
  GreaterThanEquals: (actual, expected) => actual >= expected,
};

function comparingOperators(family: string, types: Operator["types"], parse: (element: PolicyElement) => number) {
  return Object.entries(comparisons).map(([name, compare]): [string, Operator] => {
    const testFor = (element: PolicyElement): Test => {
      const expected = parse(element);
      return (actual) => compare(Number(actual), expected);
    };
    return [family + name, { types, testFor }];
  });
}

function addressTestFor(element: PolicyElement): Test {
  const range = parseIpRange(element.text);
  if (!range) throw element.unsupported("an IP address, or a range such as 10.0.0.0/8");
  return (actual) => {
    const address = parseIpRange(actual);
    return address !== undefined && isInRange(address, range);
  };
}

function booleanTestFor(element: PolicyElement): Test {
  const expected = booleanAt(element);
  return (actual) => actual === expected;
}

const positiveOperators = new Map<string, Operator>([
  ["StringEquals", textOperator({})],
  ["StringEqualsIgnoreCase", textOperator({ ignoresCase: true })],
  ["StringLike", textOperator({ hasWildcards: true })],
  ["ArnEquals", textOperator({ hasWildcards: true })],
  ["ArnLike", textOperator({ hasWildcards: true })],
  ...comparingOperators("Numeric", ["number", "date"], numberAt),
  ...comparingOperators("Date", ["date"], secondsAt),
  ["Bool", { types: ["boolean"], testFor: booleanTestFor }],
  ["IpAddress", { types: ["address"], testFor: addressTestFor }],
]);

function operatorNamed(name: string): Operator | undefined {
  const isNegated = /^(NotIpAddress|(String|Arn|Numeric|Date)Not(Equals|EqualsIgnoreCase|Like))$/.test(name);
  const operator = positiveOperators.get(isNegated ? name.replace("Not", "") : name);
  return operator && { ...operator, isNegated };
}

/** @param isOfMinio whether the statement has MinIO's meaning */
export function parseConditions(block: PolicyElement, isOfMinio: boolean): Condition[] {
  return [...block.fields()].flatMap(([operator, keys]) => {
    const fields = [...keys.fields()];
    if (fields.length === 0) throw keys.error("names no key");
    return fields.map(([name, values]) => {
      const key = conditionKeyNamed(name);
      if (!key)
        throw values.error("is a condition key that is not supported; docs/guides/ACCESS.md lists those that are");
      return conditionOf(operator, isOfMinio ? keyInMinio(key) : key, { element: values, isOfMinio });
    });
  });
}

interface Written {
  readonly element: PolicyElement;
  readonly isOfMinio: boolean;
}

function conditionOf(operatorName: string, key: ConditionKey, { element, isOfMinio }: Written): Condition {
  const written = element.items().map(asText);
  const values =
    key.name === kmsKeyIdName
      ? written.map(({ text, path }) => new PolicyElement(withoutKeyPrefix(text), path))
      : written;
  const holdsFor =
    operatorName === "Null" ? nullTest(values) : valueTest(operatorName, key, { element, values, isOfMinio });
  const isAboutExistingTags = key.name.startsWith(existingTagPrefix);
  const isFact = !isAboutExistingTags && key.name.startsWith("s3:") && key.name !== "s3:authType";
  const isAboutPrefixes = key.name === "s3:prefix" && /^String(Like|Equals)$/.test(operatorName);
  return {
    listPatterns: isAboutPrefixes
      ? values.map((value) => patternAt(value, value.text, operatorName === "StringLike"))
      : undefined,
    isAboutExistingTags,
    namesSnapshots:
      key.name === "s3:VersionId" &&
      /^String(Like|Equals)$/.test(operatorName) &&
      values.some(({ text }) => text.startsWith("snapshot")),
    holds: (question, effect) => {
      const { action, existing } = question.request;
      const lacksTags = typeof existing !== "object" || existing.tags === unknownTags;
      if (isAboutExistingTags && lacksTags && hasExistingTags(action))
        return existing === "later" ? undefined : effect === "Deny";
      const actual = key.valueOf(question);
      const readings = key.otherValuesOf?.(question);
      if (readings?.length)
        return [actual, ...readings][effect === "Deny" ? "some" : "every"]((one) => holdsFor(one, question));
      return actual === undefined && isFact && question.request.isPartial ? undefined : holdsFor(actual, question);
    },
    selectsCallers: values.every(({ text }) => selectsCallers(operatorName, key, text)),
  };
}

type KeyTest = (actual: ReturnType<ConditionKey["valueOf"]>, question: Question) => boolean;

function nullTest(values: readonly PolicyElement[]): KeyTest {
  const expected = values.map(booleanAt);
  return (actual) => expected.includes(String(actual === undefined));
}

function valueTest(
  operatorName: string,
  key: ConditionKey,
  { element, values, isOfMinio }: Written & { readonly values: readonly PolicyElement[] },
): KeyTest {
  const [, quantifier, name = "", ifExists] =
    /^(?:(ForAllValues|ForAnyValue):)?(.*?)(IfExists)?$/s.exec(operatorName) ?? [];
  const operator = operatorNamed(name);
  if (!operator)
    throw element.error("has an operator that is not supported; docs/guides/ACCESS.md lists those that are");
  if (!operator.types.includes(key.type)) throw element.error(`has an operator that cannot compare a ${key.type}`);
  const { isNegated = false } = operator;
  const tests = values.map(operator.testFor);
  // Without a quantifier, a key that is missing is unlike every value.
  // MinIO also negates the quantifier, and compares no number or date that is missing.
  const needsAll = quantifier === undefined ? isNegated : (quantifier === "ForAllValues") !== (isOfMinio && isNegated);
  const ifMissing = (needsAll && !(isOfMinio && /^(Numeric|Date)/.test(name))) || ifExists !== undefined;
  return (actual, question) => {
    if (actual === undefined) return ifMissing;
    const passes = (value: string): boolean => tests.some((test) => test(value, question)) !== isNegated;
    if (typeof actual === "string") return passes(actual);
    return needsAll ? actual.every(passes) : actual.some(passes);
  };
}

/** Numbers and booleans may be written without quotes. */
function asText(element: PolicyElement): PolicyElement {
  const { value, path } = element;
  return typeof value === "number" || typeof value === "boolean" ? new PolicyElement(String(value), path) : element;
}

/** S3's limits: a range that is wider than /8, or /32 for IPv6, is as good as everybody. */
function selectsCallers(operator: string, { name }: ConditionKey, value: string): boolean {
  const range = operator === "IpAddress" ? parseIpRange(value) : undefined;
  if (range) return range.prefixBits >= range.width / 4;
  const namesCaller = ["aws:username", "aws:userid", "aws:PrincipalArn", "jwt:sub"].includes(name);
  return namesCaller && /^(String|Arn)(Equals|Like)$/.test(operator) && !/[*?$]|^anonymous$/.test(value);
}
