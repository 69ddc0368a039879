/** Policies as MinIO's users write them. They are in the same language as ours, but for the reach of a Resource. */
import { isRecord } from "../access/document-checks.js";
import { scopeOf } from "./actions.js";
import { compilePolicy } from "./policy.js";

type Statement = Readonly<Record<string, unknown>>;

const allBuckets = ["arn:aws:s3:::*"];
const diagnosticActions =
  "ServerInfo ServerTrace ConsoleLog Profiling Prometheus TopLocksInfo OBDInfo BandwidthMonitor";

function policyAllowing(...statements: readonly (readonly [actions: string[], resources?: string[]])[]): string {
  const Statement = statements.map(([Action, Resource]) => ({ Effect: "Allow", Action, Resource }));
  return JSON.stringify({ Version: "2012-10-17", Statement });
}

/** The policies that every MinIO has, as JSON text by name. A cluster stores each when it is first attached. */
export const minioPolicies: ReadonlyMap<string, string> = new Map([
  ["consoleAdmin", policyAllowing([["admin:*"]], [["kms:*"]], [["s3:*"], allBuckets])],
  ["diagnostics", policyAllowing([diagnosticActions.split(" ").map((name) => `admin:${name}`), allBuckets])],
  ["readonly", policyAllowing([["s3:GetBucketLocation", "s3:GetObject"], allBuckets])],
  ["readwrite", policyAllowing([["s3:*"], allBuckets])],
  ["writeonly", policyAllowing([["s3:PutObject"], allBuckets])],
]);

/** Marks the statements that {@link fromMinioPolicy} adds. */
const addedSid = "BucketsAsInMinIO";

/**
 * The policy that means here what this one means in MinIO, for a user, a group or a service account. There,
 * `arn:aws:s3:::BUCKET/*` also covers the bucket itself, so each statement that relies on that gets a twin.
 *
 * @throws QuorumError `invalid_argument` if it cannot be enforced
 */
export function fromMinioPolicy(given: string): string {
  // MinIO spells this element in capitals.
  const text = given.replace(/^(\s*\{\s*)"ID"/, '$1"Id"');
  compilePolicy(text, { title: "the policy" });
  const { document, statements } = parse(text);
  const known = new Set(statements.map((statement) => JSON.stringify(statement)));
  const twins = statements.flatMap(twinOf).filter((twin) => !known.has(JSON.stringify(twin)));
  return twins.length === 0 ? text : JSON.stringify({ ...document, Statement: [...statements, ...twins] });
}

/** Undoes {@link fromMinioPolicy}, for MinIO's clients, which also insist on a list of statements. */
export function toMinioPolicy(text: string): { readonly Statement: readonly object[] } {
  const { document, statements } = parse(text);
  const twins = new Set(statements.flatMap(twinOf).map((twin) => JSON.stringify(twin)));
  return { ...document, Statement: statements.filter((statement) => !twins.has(JSON.stringify(statement))) };
}

function parse(text: string) {
  const parsed: unknown = JSON.parse(text.trim());
  const document = isRecord(parsed) ? parsed : {};
  return { document, statements: [document["Statement"]].flat().filter(isRecord) };
}

function twinOf(statement: Statement): readonly Statement[] {
  const resources = [statement["Resource"] ?? []].flat().map(String);
  if (resources.some((resource) => resource === "*" || allBuckets.includes(resource))) return [];
  const buckets = resources.flatMap((resource) => /^([^/]+)\/\*+$/.exec(resource)?.[1] ?? []);
  const Resource = buckets.filter((bucket) => !resources.includes(bucket));
  return Resource.length > 0 && namesBucketAction(statement) ? [{ ...statement, Sid: addedSid, Resource }] : [];
}

function namesBucketAction({ Effect, Action, NotAction }: Statement): boolean {
  const everywhere = JSON.stringify({ Statement: { Effect, Action, NotAction, Resource: "*" } });
  const reach = compilePolicy(everywhere, { title: "the policy" })[0]?.reach({ kind: "anonymous", rules: [] }, "any");
  return reach?.actions.some((action) => scopeOf(action) === "bucket") === true;
}
