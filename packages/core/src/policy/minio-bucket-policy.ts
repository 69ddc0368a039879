/**
 * MinIO applies a bucket's policy only to callers without a key. We store that as a condition in each statement, so that
 * the text means the same to every release, in a backup and at a second site.
 */
import type { BucketSettings } from "../access/bucket-settings.js";
import { isRecord } from "../access/document-checks.js";
import { minioSid, twinSid } from "./minio-meaning.js";
import { fromMinioPolicy, statementsIn, toMinioPolicy } from "./minio-policies.js";

type Statement = Readonly<Record<string, unknown>>;

const callerType = "aws:PrincipalType";

/** What `--minio-rules` gives a new bucket. */
export const minioSettings = { leadingSlash: "drop", policyMeaning: "minio" } as const satisfies BucketSettings;

/** Whether the next policy that arrives through S3 means what it does in MinIO. */
export function takesMinioPolicy({ policy, policyMeaning }: BucketSettings): boolean {
  if (policy === undefined) return policyMeaning === "minio";
  // Clients read a policy, add to it, and save it again. That must not lift a Deny from anybody.
  return denialsOfKeys(policy).length === 0 && (policyMeaning === "minio" || isMinioBucketPolicy(policy));
}

/** The Deny statements for `*` that bind callers with a key too, which they would not in MinIO. */
export function denialsOfKeys(policy: string): readonly Statement[] {
  return statementsIn(policy).filter(
    (one) => one["Effect"] === "Deny" && isForEverybody(one) && !isOnlyWithoutKey(one),
  );
}

/**
 * Statements for named users, which MinIO ignores, still count. Without `policyMeaning`, only the present policy has
 * MinIO's meaning, so a Deny that is new binds everybody.
 *
 * @throws QuorumError `invalid_argument`
 */
export function fromMinioBucketPolicy(policy: string, bucket: string, present: BucketSettings): string {
  const known =
    present.policy === undefined
      ? []
      : statementsIn(toMinioBucketPolicy(present.policy)).filter(isForEverybody).map(essenceOf);
  const maySpareKeys = (one: Statement) =>
    present.policyMeaning === "minio" || one["Effect"] === "Allow" || known.includes(essenceOf(one));
  const document = toMinioPolicy(policy);
  const Statement = document.Statement.map((one) =>
    isForEverybody(one) && !(callerType in equalities(one)) && maySpareKeys(one) ? onlyWithoutKey(one) : one,
  );
  return fromMinioPolicy(JSON.stringify({ ...document, Statement }), bucket);
}

/** Undoes {@link fromMinioBucketPolicy}, and leaves any other policy as it is. */
export function toMinioBucketPolicy(policy: string): string {
  if (!isMinioBucketPolicy(policy)) return policy;
  const document = toMinioPolicy(policy);
  const Statement = document.Statement.map((one) => {
    if (!isForEverybody(one)) return one;
    const { [callerType]: _, ...others } = equalities(one);
    return { ...one, Condition: unlessEmpty({ ...conditionsOf(one), StringEquals: unlessEmpty(others) }) };
  });
  return JSON.stringify({ ...document, Statement });
}

export function onlyWithoutKey(statement: Statement): Statement {
  const StringEquals = { ...equalities(statement), [callerType]: "Anonymous" };
  return { ...statement, Condition: { ...conditionsOf(statement), StringEquals } };
}

/** The same for all spellings of a statement: MinIO turns single values into lists, and keeps no order. */
function essenceOf({ Sid: _, Principal: _principal, ...statement }: Statement): string {
  const plain = (value: unknown): unknown =>
    isRecord(value)
      ? Object.keys(value)
          .sort()
          .map((name) => [name, plain(value[name])])
      : [value].flat().map(String).sort();
  return JSON.stringify(plain(statement));
}

function isMinioBucketPolicy(policy: string): boolean {
  const isMarked = ({ Sid }: Statement) => Sid === twinSid || String(Sid).startsWith(minioSid);
  return statementsIn(policy).every((one) => isMarked(one) && (!isForEverybody(one) || isOnlyWithoutKey(one)));
}

function isForEverybody({ Principal }: Statement): boolean {
  return [isRecord(Principal) ? Principal["AWS"] : Principal].flat().includes("*");
}

function isOnlyWithoutKey(statement: Statement): boolean {
  return String(equalities(statement)[callerType]) === "Anonymous";
}

function conditionsOf({ Condition }: Statement): Statement {
  return isRecord(Condition) ? Condition : {};
}

function equalities(statement: Statement): Statement {
  const { StringEquals } = conditionsOf(statement);
  return isRecord(StringEquals) ? StringEquals : {};
}

function unlessEmpty(record: Statement): Statement | undefined {
  return Object.values(record).some((value) => value !== undefined) ? record : undefined;
}

/** For those who expected MinIO's behavior of a bucket. */
export const minioAdvice = {
  denial: (bucket: string) =>
    "for MinIO's meaning, start the server with --minio-rules before you create a bucket, or run " +
    `\`quorumfs bucket set ${bucket} --policy-meaning minio --policy none\` and save the policy again through S3`,
  slash: (bucket: string) =>
    "to drop it as MinIO does, start the server with --minio-rules before you create a bucket, or rename those files " +
    `and run \`quorumfs bucket set ${bucket} --leading-slash drop\``,
};
