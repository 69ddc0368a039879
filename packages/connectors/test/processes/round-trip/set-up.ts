/** Gives the stores the buckets, users and Deny rules of a case. */
import type { Case, Denial, LimitedKey } from "./cases.js";
import type { Command, Route } from "./commands.js";
import { allowAll } from "./stores.js";

const reading = ["s3:GetObject", "s3:GetObjectVersion"];
const arn = (name: string) => `arn:aws:s3:::${name}`;

function denialFor(bucket: string, { of }: Denial) {
  const Condition = { StringEquals: { "s3:ExistingObjectTag/level": "secret" } };
  const files = of === "tag" ? { Resource: arn(`${bucket}/*`), Condition } : { Resource: arn(`${bucket}/secret/*`) };
  return { Effect: "Deny", Action: reading, ...files };
}

function bucketPolicy(
  { name, store }: Route["from"],
  { isPublic, denial, isFromMinio }: { isPublic?: boolean; denial?: Denial; isFromMinio?: boolean },
) {
  const statements = isPublic ? [{ Effect: "Allow", Principal: "*", Action: reading, Resource: arn(`${name}/*`) }] : [];
  if (!denial || denial.in === "the reader's policy") return statements;
  const allBut = (...users: string[]) => ({ NotPrincipal: { AWS: users.map((user) => `arn:aws:iam:::user/${user}`) } });
  // In MinIO, a bucket's policy is only for callers without a key. So the same Deny at a target has to cover those.
  const callers =
    store.name === "minio"
      ? { Principal: "*" }
      : denial.in !== "the bucket's policy"
        ? allBut("admin")
        : isFromMinio
          ? allBut("admin", store.copier.accessKey)
          : { Principal: { AWS: "arn:aws:iam:::user/reader" } };
  return [...statements, { ...denialFor(name, denial), ...callers }];
}

function copierPolicy({ lacks = [], isNoOperator }: Partial<LimitedKey>, storeName: string) {
  const actions = lacks
    .map((action) => `s3:${action}`)
    .filter((action) => storeName !== "minio" || !action.endsWith("Acl"));
  if (actions.length === 0) return [allowAll];
  // Only a Deny takes something from an operator. MinIO cannot export a policy with NotAction.
  if (!isNoOperator || storeName === "minio") return [allowAll, { ...allowAll, Effect: "Deny", Action: actions }];
  return [{ Effect: "Allow", NotAction: actions, Resource: allowAll.Resource }];
}

export async function setUp(command: Command, { source, target, key }: Case, { from, to }: Route): Promise<void> {
  const { denial } = source;
  const isPrepared = target !== undefined || !command.makesBucket;
  const isOneStore = from.store === to.store;
  // Nobody can see the named policies of another store, and only an operator those of the same.
  const isDenialVisible = denial?.in !== "the reader's policy" || (isOneStore && !key?.isNoOperator) || command.backup;
  const targetDenial = target?.lacksTheDenial && command.checksDenials && isDenialVisible ? undefined : denial;

  await from.create(source.bucket, bucketPolicy(from, { ...source.bucket, denial }));
  if (isPrepared) {
    // To copy into a public bucket is to publish. But a command that brings the policy along has to notice.
    const hasLocks = command.needsObjectLock && source.bucket.versioning?.startsWith("with");
    const plan = target ? (target.bucket ?? source.bucket) : hasLocks ? { versioning: "with locks" } : {};
    const { isPublic } = command.makesBucket ? plan : source.bucket;
    await to.create(
      plan,
      bucketPolicy(to, { isPublic, denial: targetDenial, isFromMinio: from.store.name === "minio" }),
    );
    await to.write(target?.writes ?? []);
  }

  // A bucket's policy in MinIO does not bind the reader, so its own policy has to.
  const readerDenial = ({ name }, one) =>
    one && (one.in === "the reader's policy" || [from, to].some(({ store }) => store.name === "minio"))
      ? [denialFor(name, one)]
      : [];
  const mayRead = { ...allowAll, Action: reading };
  const [atSource, atTarget] = [readerDenial(from, denial), readerDenial(to, targetDenial)];
  await from.store.addReader([mayRead, ...atSource, ...(isOneStore && isPrepared ? atTarget : [])]);
  // An empty store has no users.
  if (!isOneStore && isPrepared) await to.store.addReader([mayRead, ...atTarget]);
  for (const store of new Set([from.store, to.store])) {
    const isNoOperator = key?.isNoOperator && !(command.needsOperator && store === to.store);
    const reads = { ...allowAll, Action: ["s3:GetObject", "s3:ListBucket", "s3:ListAllMyBuckets"] };
    if (key?.onlyReads && store === from.store) await store.setCopier([reads], { isOperator: false });
    else await store.setCopier(copierPolicy({ ...key, isNoOperator }, store.name), { isOperator: !isNoOperator });
  }
}
