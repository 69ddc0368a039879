/** Policies as MinIO's users write them. They are in the same language as ours, but some words reach further. */
import { isRecord } from "../access/document-checks.js";
import { type Action, actionOnVersion, actions, scopeOf } from "./actions.js";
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
const addedSid = "AsInMinIO";

/**
 * The policy that means here what this one means in MinIO, for a user, a group or a service account. There,
 * `arn:aws:s3:::BUCKET/*` also covers the bucket itself, and an action such as `s3:GetObject` also covers older
 * versions. Each statement that this concerns gets twins that say so, whether it allows or denies.
 *
 * @throws QuorumError `invalid_argument` if it cannot be enforced
 */
export function fromMinioPolicy(given: string): string {
  // MinIO spells this element in capitals.
  const text = given.replace(/^(\s*\{\s*)"ID"/, '$1"Id"');
  compilePolicy(text, { title: "the policy" });
  const { document, statements: written } = parse(text);
  const statements = written.map(withVersionsExcepted);
  const known = new Set(statements.map((statement) => JSON.stringify(statement)));
  const twins = statements.flatMap(twinsOf).filter((twin) => !known.has(JSON.stringify(twin)));
  const isSame = twins.length === 0 && statements.every((statement, index) => statement === written[index]);
  return isSame ? text : JSON.stringify({ ...document, Statement: [...statements, ...twins] });
}

/** Drops the twins of {@link fromMinioPolicy}, for MinIO's clients, which also insist on a list of statements. */
export function toMinioPolicy(text: string): { readonly Statement: readonly object[] } {
  const { document, statements } = parse(text);
  const twins = new Set(statements.flatMap(twinsOf).map((twin) => JSON.stringify(twin)));
  return { ...document, Statement: statements.filter((statement) => !twins.has(JSON.stringify(statement))) };
}

function parse(text: string) {
  const parsed: unknown = JSON.parse(text.trim());
  const document = isRecord(parsed) ? parsed : {};
  return { document, statements: [document["Statement"]].flat().filter(isRecord) };
}

/** An Allow of all but an action must not allow that on older versions. No twin could take that away. */
function withVersionsExcepted(statement: Statement): Statement {
  if (statement["Effect"] !== "Allow" || statement["NotAction"] === undefined) return statement;
  const allowed = actionsOf(statement);
  const excepted = actions.filter((action) => !allowed.includes(action));
  const added = excepted.map((action) => actionOnVersion(action, "any")).filter((action) => allowed.includes(action));
  return added.length === 0 ? statement : { ...statement, NotAction: [statement["NotAction"], added].flat() };
}

function twinsOf(statement: Statement): readonly Statement[] {
  if (statement["Sid"] === addedSid) return [];
  const named = actionsOf(statement);
  const onVersions = named.map((one) =>
    one === "s3:ListBucket" ? "s3:ListBucketVersions" : actionOnVersion(one, "any"),
  );
  const implied = statement["Action"] === undefined ? [] : onVersions.filter((action) => !named.includes(action));
  const forVersions = implied.length > 0 ? [{ ...statement, Sid: addedSid, Action: implied }] : [];
  const resources = [statement["Resource"] ?? []].flat().map(String);
  const hasAllBuckets = resources.some((resource) => resource === "*" || allBuckets.includes(resource));
  const buckets = resources.flatMap((resource) => /^([^/]+)\/\*+$/.exec(resource)?.[1] ?? []);
  const Resource = hasAllBuckets ? [] : buckets.filter((bucket) => !resources.includes(bucket));
  const forBuckets = [statement, ...forVersions]
    .filter((one) => Resource.length > 0 && actionsOf(one).some((action) => scopeOf(action) === "bucket"))
    .map((one) => ({ ...one, Sid: addedSid, Resource }));
  return [...forVersions, ...forBuckets];
}

/** The actions on buckets and objects that a statement names. */
function actionsOf({ Effect, Action, NotAction }: Statement): readonly Action[] {
  const everywhere = JSON.stringify({ Statement: { Effect, Action, NotAction, Resource: "*" } });
  const [compiled] = compilePolicy(everywhere, { title: "the policy" });
  return compiled?.reach({ kind: "anonymous", rules: [] }, "any")?.actions ?? [];
}
