/**
 * MinIO applies a bucket's policy only to callers without a key. We store that as a condition in each statement, so that
 * the text means the same to every release, in a backup and at a second site.
 */
import type { BucketSettings } from "../access/bucket-settings.js";
import { isRecord } from "../access/document-checks.js";
import { minioSid } from "./minio-meaning.js";
import { twinSid } from "./policy.js";
import { fromMinioPolicy, statementsIn, toMinioPolicy } from "./minio-policies.js";

type Statement = Readonly<Record<string, unknown>>;

const callerType = "aws:PrincipalType";

/** What `--minio-rules` gives a new bucket. */
export const minioSettings = { leadingSlash: "drop", policyMeaning: "minio" } as const satisfies BucketSettings;

/** Whether the next policy that arrives through S3 means what it does in MinIO. */
export function takesMinioPolicy(settings: BucketSettings): boolean {
  return maySpareKeysFromAnyDeny(settings) || (settings.policy !== undefined && isMinioBucketPolicy(settings.policy));
}

/** Clients read a policy, add to it, and save it again. That must not lift a Deny from anybody. */
function maySpareKeysFromAnyDeny({ policy, policyMeaning }: BucketSettings): boolean {
  return policyMeaning === "minio" && (policy === undefined || denialsOfKeys(policy).length === 0);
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
  const stored = present.policy === undefined ? [] : toMinioPolicy(present.policy).Statement.filter(isForEverybody);
  const sparing = stored.filter(isOnlyWithoutKey).map(withoutCallerType).map(essenceOf);
  const binding = stored.filter((one) => !isOnlyWithoutKey(one)).map(essenceOf);
  const known = sparing.filter((essence) => !binding.includes(essence));
  const sparesAll = maySpareKeysFromAnyDeny(present);
  const maySpareKeys = (one: Statement) => sparesAll || one["Effect"] === "Allow" || known.includes(essenceOf(one));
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
  const Statement = document.Statement.map((one) =>
    isForEverybody(one) && isOnlyWithoutKey(one) ? withoutCallerType(one) : one,
  );
  return JSON.stringify({ ...document, Statement });
}

export function onlyWithoutKey(statement: Statement): Statement {
  const StringEquals = { ...equalities(statement), [callerType]: "Anonymous" };
  return { ...statement, Condition: { ...conditionsOf(statement), StringEquals } };
}

function withoutCallerType(statement: Statement): Statement {
  const { [callerType]: _type, ...others } = equalities(statement);
  const { StringEquals: _equalities, ...conditions } = conditionsOf(statement);
  const { Condition: _conditions, ...rest } = statement;
  const Condition = { ...conditions, ...(hasFields(others) && { StringEquals: others }) };
  return { ...rest, ...(hasFields(Condition) && { Condition }) };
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

/** It may also have a Deny that was added later, and binds everybody. */
function isMinioBucketPolicy(policy: string): boolean {
  const isMarked = ({ Sid }: Statement) => Sid === twinSid || String(Sid).startsWith(minioSid);
  const allowsAllKeys = (one: Statement) => one["Effect"] === "Allow" && isForEverybody(one) && !isOnlyWithoutKey(one);
  return statementsIn(policy).every((one) => isMarked(one) && !allowsAllKeys(one));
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

function hasFields(record: Statement): boolean {
  return Object.keys(record).length > 0;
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
