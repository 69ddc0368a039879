/** A fact in which the stores' answers differ, and the questions that known differences ask about it. */
import type { Case } from "./cases.js";
import type { Facts } from "./facts.js";
import { sourceKeyOf, type Step } from "./operations.js";

export interface Mismatch {
  readonly keys: Case["keys"];
  readonly step: Step;
  /** The steps that have succeeded before it. */
  readonly earlier: readonly Step[];
  /** The name of the fact that differs. */
  readonly fact: string;
  readonly minio: Facts;
  readonly ours: Facts;
  /** Until both stores had answered. */
  readonly elapsedMs: number;
}

/** Whether `OPERATION: MINIO'S OUTCOME, OURS` matches. */
export function outcomes({ fact, step, minio, ours }: Mismatch, pattern: RegExp): boolean {
  return fact === "outcome" && pattern.test(`${step.name}: ${minio.outcome}, ${ours.outcome}`);
}

/** Whether `FACT: MINIO'S VALUE, OURS` matches. */
export function values({ fact, minio, ours }: Mismatch, pattern: RegExp): boolean {
  return pattern.test(`${fact}: ${minio[fact] ?? "none"}, ${ours[fact] ?? "none"}`);
}

/** Whether the step matches as JSON, with the text of its `key` and `source` at the end. */
export function sends({ keys, step }: Mismatch, pattern: RegExp): boolean {
  const { key, ...others } = step;
  const listed = step.name === "DeleteObjects" ? keys : undefined;
  return pattern.test(JSON.stringify({ ...others, key: keys[key], source: keys[sourceKeyOf(step)], listed }));
}

/** Whether an earlier step matches as JSON. */
export function hasSent({ earlier }: Mismatch, pattern: RegExp): boolean {
  return earlier.some((step) => pattern.test(JSON.stringify(step)));
}

export function isVersioned(mismatch: Mismatch): boolean {
  const earlier = mismatch.earlier.slice(mismatch.earlier.findLastIndex(({ name }) => name === "CreateBucket"));
  return hasSent({ ...mismatch, earlier }, /PutBucketVersioning|x-amz-bucket-object-lock-enabled/);
}

export function entriesOf(facts: Facts, fact: string): readonly string[] {
  return facts[fact]?.split(" | ") ?? [];
}

/** Whether the fact is about delete markers, of which we list more than MinIO. */
export function hasMoreMarkers({ fact, minio, ours }: Mismatch): boolean {
  const countIn = (facts: Facts) => entriesOf(facts, "DeleteMarker.Key").length;
  return fact.startsWith("DeleteMarker.") && countIn(ours) > countIn(minio);
}

/** Whether the fact depends on the common prefixes, of which we list fewer than MinIO. */
export function hasFewerFolders({ fact, minio, ours }: Mismatch): boolean {
  const countIn = (facts: Facts) => entriesOf(facts, "CommonPrefixes.Prefix").length;
  return /^(CommonPrefixes.Prefix|KeyCount|IsTruncated)$/.test(fact) && countIn(ours) < countIn(minio);
}

export function describe({ keys, step, fact, minio, ours }: Mismatch): string {
  const { name, key, query, headers, body, manner } = step;
  const request = JSON.stringify({ key: keys[key], query, headers, body, manner }).replaceAll(/,"\w+":\{\}/g, "");
  const shown = (facts: Facts) => JSON.stringify(facts[fact]) ?? "nothing";
  return `${name}, ${fact}: MinIO has ${shown(minio)}, and we have ${shown(ours)}\n  ${request}`;
}

/** Mismatches of one kind usually have one cause. */
export function kindOf({ step, fact, minio, ours }: Mismatch): string {
  const [theirs, our] = [minio, ours].map((facts) => (fact === "outcome" ? facts.outcome : fact in facts));
  return `${step.name}, ${fact}: ${theirs}, ${our}`;
}
