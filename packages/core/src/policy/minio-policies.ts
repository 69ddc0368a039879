/** Policies as MinIO's users write them. They are in the same language as ours, but some words mean other things. */
import { isRecord } from "../access/document-checks.js";
import { invalidArgument } from "../errors/invalid-argument.js";
import { type Action, actionOnVersion, actions, scopeOf } from "./actions.js";
import { cappedId, minioSid } from "./minio-meaning.js";
import { compilePolicy, policyLengthMax, twinSid } from "./policy.js";
import type { Question } from "./question.js";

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

/**
 * Marks each statement, so that it means here what it means in MinIO. Statements also get the twins that release 0.3.0
 * stored in place of marks: `BUCKET/*` also covers the bucket, and an action also covers older versions. They add no
 * meaning, but an import that is repeated knows its policies by their text.
 *
 * @param bucket set for the policy of a bucket
 * @throws QuorumError `invalid_argument` if it cannot be enforced
 */
export function fromMinioPolicy(given: string, bucket?: string): string {
  compilePolicy(given, { title: "the policy", bucket });
  const { document, statements: written } = unmarked(given);
  const statements = written.map(withVersionsExcepted);
  const marked = statements.map(({ Sid, ...others }) => ({
    Sid: typeof Sid === "string" && Sid ? `${minioSid}-${Sid}` : minioSid,
    ...others,
  }));
  const { ID, ...others } = document;
  const textWith = (twins: readonly Statement[]) =>
    JSON.stringify({ Id: ID, ...others, Statement: [...marked, ...twins] });
  const twins = marked.flatMap(twinsOf);
  const text = [twins, twins.filter(({ Effect }) => Effect === "Deny")]
    .map(textWith)
    .find(({ length }) => length <= policyLengthMax);
  if (text !== undefined) return text;
  throw invalidArgument(`with MinIO's meaning, the policy is longer than ${policyLengthMax} characters; split it`);
}

/** Undoes {@link fromMinioPolicy}, for MinIO's clients, which also insist on a list of statements. */
export function toMinioPolicy(text: string): { readonly Statement: readonly Statement[] } {
  const { document, statements } = unmarked(text);
  return { ...document, Statement: statements };
}

/** Gives a bucket's policy the Id that keeps it within what MinIO allows. The rest of its text stays as it is. */
export function cappedBucketPolicy(given: string): string {
  const text = uncappedBucketPolicy(given);
  const id = /"I[dD]"\s*:\s*"/;
  return id.test(text) ? text.replace(id, `$&${cappedId}-`) : text.replace("{", `{"Id":"${cappedId}",`);
}

/** Undoes {@link cappedBucketPolicy}. */
export function uncappedBucketPolicy(text: string): string {
  return text.replace(`{"Id":"${cappedId}",`, "{").replace(new RegExp(`("I[dD]"\\s*:\\s*")${cappedId}-`), "$1");
}

/** The actions in which the two meanings differ most. */
const probedActions: readonly Action[] = [
  "s3:ListBucket",
  "s3:ListBucketVersions",
  "s3:PutBucketPolicy",
  "s3:PutLifecycleConfiguration",
  "s3:GetObject",
  "s3:GetObjectVersion",
  "s3:DeleteObjectVersion",
];

/**
 * Release 0.3.0 left no mark on a policy from MinIO's users unless it needed twins. This tells whether a user's policy
 * looks like one of those, and allows something here that it would refuse in MinIO.
 */
export function mayLackMinioMeaning(text: string): boolean {
  try {
    if (compilePolicy(text, { title: "the policy" }).some(({ isOfMinio }) => isOfMinio)) return false;
    const { statements } = parse(text);
    return statements.every((statement) => twinsOf(statement).length === 0) && statements.some(isStricterInMinio);
  } catch {
    // A policy that cannot be read refuses everything.
    return false;
  }
}

/** Tries the statement on a bucket and an object that each of its resources names. */
function isStricterInMinio({ Condition: _, ...statement }: Statement): boolean {
  const text = JSON.stringify({ Statement: statement });
  const [[here], [there]] = [compilePolicy(text, { title: "" }), compilePolicy(text, { title: "", meaning: "minio" })];
  const [more, less] = statement["Effect"] === "Deny" ? [there, here] : [here, there];
  const caller = { kind: "key", name: "x", rules: [] } as const;
  const resources = [statement["Resource"] ?? statement["NotResource"] ?? []].flat().map(String);
  return resources.some((resource) => {
    const [bucket, ...path] = resource
      .replace("arn:aws:s3:::", "")
      .replaceAll(/[*?]|\$\{.*?\}/g, "x")
      .split("/");
    return probedActions.some((action) => {
      const request = { action, bucket, path: path.join("/") || "x" };
      const question: Question = {
        identity: caller,
        request,
        origin: { address: undefined, isEncrypted: true },
        wallMs: 0,
      };
      return more?.applies(question) && !less?.applies(question);
    });
  });
}

function unmarked(text: string) {
  const { document, statements: all } = parse(text);
  const statements = all.map(({ Sid, ...others }): Statement => {
    const own = typeof Sid === "string" ? Sid.replace(new RegExp(`^${minioSid}-?`), "") : Sid;
    return own ? { Sid: own, ...others } : others;
  });
  const textOf = (statement: Statement) => JSON.stringify({ Sid: "", ...statement });
  const twins = new Set(statements.flatMap(twinsOf).map(textOf));
  return { document, statements: statements.filter((statement) => !twins.has(textOf(statement))) };
}

export function statementsIn(policy: string): readonly Statement[] {
  return parse(policy).statements;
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
  if (statement["Sid"] === twinSid) return [];
  const named = actionsOf(statement);
  const onVersions = named.map((one) =>
    one === "s3:ListBucket" ? "s3:ListBucketVersions" : actionOnVersion(one, "any"),
  );
  const implied = statement["Action"] === undefined ? [] : onVersions.filter((action) => !named.includes(action));
  const forVersions = implied.length > 0 ? [{ ...statement, Sid: twinSid, Action: implied }] : [];
  const resources = [statement["Resource"] ?? []].flat().map(String);
  const hasAllBuckets = resources.some((resource) => resource === "*" || allBuckets.includes(resource));
  const buckets = resources.flatMap((resource) => /^([^/]+)\/\*+$/.exec(resource)?.[1] ?? []);
  const isOfBucket = "Principal" in statement || "NotPrincipal" in statement;
  const Resource = hasAllBuckets || isOfBucket ? [] : buckets.filter((bucket) => !resources.includes(bucket));
  const forBuckets = [statement, ...forVersions]
    .filter((one) => Resource.length > 0 && actionsOf(one).some((action) => scopeOf(action) === "bucket"))
    .map((one) => ({ ...one, Sid: twinSid, Resource }));
  return [...forVersions, ...forBuckets];
}

/** The actions on buckets and objects that a statement names. */
function actionsOf({ Effect, Action, NotAction }: Statement): readonly Action[] {
  const everywhere = JSON.stringify({ Statement: { Effect, Action, NotAction, Resource: "*" } });
  const [compiled] = compilePolicy(everywhere, { title: "the policy" });
  return compiled?.reach({ kind: "anonymous", rules: [] }, "any")?.actions ?? [];
}
