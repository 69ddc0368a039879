/**
 * Compares policies by their texts. "Allows no more" is proved statement by statement, so it may be denied for two
 * policies that say the same in very different ways. Callers must treat "no" as "perhaps more".
 */
import { isRecord } from "../access/document-checks.js";
import { minioSid } from "./minio-meaning.js";
import { twinSid } from "./policy.js";

/** A statement of a valid policy, as it was written. */
export type WrittenStatement = Readonly<Record<string, unknown>>;

/** A policy needs a statement, and nothing asks for this action. */
const placeholder = { Sid: "Empty", Effect: "Deny", Action: "s3:GetObjectTorrent", Resource: "*" };

export function writtenStatements(policy: string | undefined): WrittenStatement[] {
  const statements = [documentOf(policy)["Statement"]].flat().filter(isRecord);
  return statements.filter((statement) => JSON.stringify(statement) !== JSON.stringify(placeholder));
}

/** The policy with other statements. It keeps its Id, which can have a meaning. */
export function withStatements(policy: string | undefined, statements: readonly WrittenStatement[]): string {
  const distinct = [...new Map(statements.map((statement) => [JSON.stringify(statement), statement])).values()];
  const Statement = distinct.length > 0 ? distinct : [placeholder];
  return JSON.stringify({ ...documentOf(policy), Version: "2012-10-17", Statement });
}

/** The values of an element such as `Action`; none if the statement lacks it. */
export function elementOf(statement: WrittenStatement, name: string): string[] {
  return [statement[name] ?? []].flat().map(String);
}

export function isDenial(statement: WrittenStatement): boolean {
  return statement["Effect"] === "Deny";
}

/** Whether `after` allows nothing new, and lifts no Deny. */
export function allowsNoMore(after: readonly WrittenStatement[], before: readonly WrittenStatement[]): boolean {
  return (
    after.every((statement) => isDenial(statement) || isCovered(statement, before)) &&
    before.every((statement) => !isDenial(statement) || isCovered(statement, after))
  );
}

/** Whether the others have the same effect on every request that the statement applies to. */
export function isCovered(statement: WrittenStatement, others: readonly WrittenStatement[]): boolean {
  const isSameIn = (other: WrittenStatement, name: string) =>
    JSON.stringify(other[name]) === JSON.stringify(statement[name]);
  const comparable = others.filter(
    (other) =>
      isOfMinio(other) === isOfMinio(statement) &&
      ["Effect", "Principal", "NotPrincipal"].every((name) => isSameIn(other, name)) &&
      (other["Condition"] === undefined || isSameIn(other, "Condition")),
  );
  const byResource = coveringEach(statement, comparable, "Resource");
  return coveringEach(statement, comparable, "Action").every((forAction) =>
    byResource.every((forResource) => forAction.some((covers, index) => covers && forResource[index])),
  );
}

/** For each value of the element, which of the others cover it. A negated element counts as one value. */
function coveringEach(statement: WrittenStatement, others: readonly WrittenStatement[], name: string): boolean[][] {
  const [values, excepted] = [elementOf(statement, name), elementOf(statement, `Not${name}`)];
  if (values.length > 0) return values.map((value) => others.map((other) => includes(elementOf(other, name), value)));
  const exceptsNoMore = (other: WrittenStatement) =>
    name in other
      ? includes(elementOf(other, name), name === "Resource" ? "arn:aws:s3:::*" : "*")
      : elementOf(other, `Not${name}`).every((value) => includes(excepted, value));
  return [others.map(exceptsNoMore)];
}

function includes(patterns: readonly string[], value: string): boolean {
  return patterns.some((one) => one === value || (one.endsWith("*") && value.startsWith(one.slice(0, -1))));
}

function isOfMinio({ Sid }: WrittenStatement): boolean {
  return typeof Sid === "string" && (Sid === twinSid || Sid.startsWith(minioSid));
}

function documentOf(policy: string | undefined): WrittenStatement {
  const document: unknown = JSON.parse(policy?.trim() || "{}");
  return isRecord(document) ? document : {};
}
