/** Operations on buckets and the bucket list. Object listings are in `objects/`. */
import { isDeepStrictEqual } from "node:util";
import {
  type BucketSettingsChange,
  auditNameOf,
  ignore,
  isPublicAcl,
  isUserOfMinio,
  listedBuckets,
  noop,
  publicAccessBlock,
  QuorumError,
} from "@quorumfs/core";
import type { BucketInfo } from "@quorumfs/client";
import { accessDenied } from "../auth/authorize.js";
import { type Answer, noContent } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { parseXml } from "../http/xml-request.js";
import { wholeNumber } from "../objects/list-objects.js";
import { ownerXml } from "../objects/owner.js";
import { purgeObjects } from "../objects/purge-tree.js";
import { tagsOfElement } from "../objects/tags.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checkS3BucketName } from "./bucket-names.js";
import {
  changeSettings,
  checkChange,
  checkMayChange,
  documentBytesMax,
  followsMinio,
  messageAsSentence,
  requireOnlyChildren,
} from "./settings-operations.js";

/** The cluster has no regions, but some clients require a region name. */
const regionDefault = "us-east-1";
const bucketsPerPageMax = 10_000;
const aclsOff = { blockPublicAcls: true, ignorePublicAcls: true };
/** A conflict usually comes from another client that creates the same bucket, so the second attempt succeeds. */
const blockAttemptsMax = 3;

export async function listBuckets(call: Call): Promise<Answer> {
  const prefix = call.parameter("prefix") ?? "";
  const after = call.parameter("continuation-token") ?? "";
  const bucketsMax = Math.max(1, Math.min(bucketsPerPageMax, wholeNumber(call, "max-buckets", bucketsPerPageMax)));
  const { outcome } = call.access.decideNow({ action: "s3:ListAllMyBuckets" });
  if (outcome === "denied") throw accessDenied();
  const { region = regionDefault } = call.context;
  const { identity, access, context } = call;
  const isListed = listedBuckets({ identity, origin: access.origin, wallMs: context.clock.wallMs() });
  const visibleBuckets = (await context.buckets.list()).filter(({ name }) => outcome === "allowed" || isListed(name));
  if (outcome !== "allowed" && visibleBuckets.length === 0 && isUserOfMinio(identity)) throw accessDenied();
  // All buckets are in the one region, so a filter for any other matches none.
  const isInRegion = (call.parameter("bucket-region") || region) === region;
  const matchingBuckets = visibleBuckets.filter(({ name }) => isInRegion && name.startsWith(prefix) && name > after);
  const page = matchingBuckets.slice(0, bucketsMax);
  const buckets = page.map(({ name, createdAt }) =>
    element("Bucket", text("Name", name), text("CreationDate", createdAt.toISOString())),
  );
  const next = matchingBuckets.length > page.length ? page.at(-1)?.name : undefined;
  const body = xmlDocument(
    "ListAllMyBucketsResult",
    ownerXml,
    element("Buckets", ...buckets),
    text("ContinuationToken", next),
    text("Prefix", prefix === "" ? undefined : prefix),
  );
  return { status: 200, body };
}

export async function createBucket(call: Call): Promise<Answer> {
  const { bucket, fs, context } = call;
  checkS3BucketName(bucket);
  const tags = tagsOfConfiguration(await call.readDocument({ bytesMax: documentBytesMax }));
  if (tags) checkChange(call, { tags }, "InvalidTag");
  const settings = await initialSettings(call);
  const isLocked = call.header("x-amz-bucket-object-lock-enabled")?.toLowerCase() === "true";
  await checkMayChange(call, {
    ...settings,
    ...(tags && { tags }),
    ...(isLocked && { versioning: "enabled", objectLock: {} }),
  });
  try {
    // With the id, a client's retry does not take its own bucket for somebody else's.
    const { requestId } = call.mutation();
    const actsFor = auditNameOf(call.identity);
    await fs.buckets.create(bucket, { actsFor, requestId, ...(isLocked && { objectLock: {} }) });
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "precondition_failed") throw thrown;
    if (isLocked) await requireObjectLock(call, thrown);
    if (await refusesExisting(call)) throw new S3Error("BucketAlreadyOwnedByYou", "The bucket exists already.");
  }
  await context.buckets.untilKnown(bucket);
  if (tags) await setFirstTags(call, tags);
  if (settings?.publicAccessBlock) await turnAclsOff(call);
  else if (settings) await changeSettings(call, settings);
  return { status: 200, headers: { Location: `/${bucket}` } };
}

/** Creating a bucket that exists fails in MinIO, and in all of S3's regions but us-east-1. */
async function refusesExisting({ fs, bucket, context }: Call): Promise<boolean> {
  const { refusesExistingBuckets = false, region = regionDefault } = context;
  if (refusesExistingBuckets || region !== regionDefault) return true;
  // The name may be a snapshot's. The gateway's cache may not have a bucket that was created a moment ago.
  const existing = await fs.buckets.settings(bucket).catch(ignore("not_found"));
  return existing !== undefined && followsMinio(existing.settings);
}

/** The bucket may have existed before. A repeated request completes the first one, but replaces nobody's tags. */
async function setFirstTags(call: Call, tags: Readonly<Record<string, string>>): Promise<void> {
  const { settings } = await call.fs.buckets.settings(call.bucket);
  if (!settings.tags) await changeSettings(call, { tags });
  else if (!isDeepStrictEqual({ ...settings.tags }, { ...tags })) {
    throw new S3Error("BucketAlreadyOwnedByYou", "The bucket exists, with other tags.");
  }
}

/** The bucket may have existed before, so this keeps what its public access block says about policies. */
async function turnAclsOff(call: Call): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    // The gateway's cache may not have the latest block yet.
    const { revision, settings } = await call.fs.buckets.settings(call.bucket);
    const block = settings.publicAccessBlock ?? publicAccessBlock(false);
    if (block.blockPublicAcls && block.ignorePublicAcls) return;
    try {
      return await changeSettings(call, { publicAccessBlock: { ...block, ...aclsOff } }, { ifRevision: revision });
    } catch (thrown) {
      if (attempt === blockAttemptsMax || S3Error.from(thrown).code !== "InvalidRequest") throw thrown;
    }
  }
}

/** A client that has asked for Object Lock must not get a bucket without it. */
async function requireObjectLock({ fs, bucket }: Call, refusal: unknown): Promise<void> {
  const existing = await fs.buckets.info(bucket).catch(noop);
  // If there is no such bucket, the cluster refused to create it for another reason. Pass that on.
  if (!existing) throw new S3Error("InvalidRequest", messageAsSentence(refusal));
  if (!existing.objectLock) throw new S3Error("BucketAlreadyOwnedByYou", "The bucket exists, without Object Lock.");
}

async function initialSettings(call: Call): Promise<BucketSettingsChange | undefined> {
  const acl = call.header("x-amz-acl");
  if (call.header("x-amz-object-ownership") !== "BucketOwnerEnforced") {
    if (!isPublicAcl(acl)) return undefined;
    // As for an object, an ACL that is ignored anyway does not keep its sender out.
    const { access, bucket, knownBucket, context } = call;
    const isHonored = knownBucket
      ? (await context.settings.of(knownBucket)).honorsAcls
      : context.settings.honorsAclsByDefault;
    return isHonored || (await access.allows({ action: "s3:PutBucketAcl", bucket, facts: { acl } }))
      ? { acl }
      : undefined;
  }
  if (isPublicAcl(acl))
    throw new S3Error("InvalidRequest", "BucketOwnerEnforced turns ACLs off, so the request cannot set one.");
  // If the gateway honors ACLs by default, the bucket needs a public access block to disable them.
  if (!call.context.settings.honorsAclsByDefault) return undefined;
  return { publicAccessBlock: { ...publicAccessBlock(false), ...aclsOff } };
}

/** Accepts any region. Rejects directory bucket settings, which would be lost. */
function tagsOfConfiguration(body: Uint8Array): Record<string, string> | undefined {
  const root = "CreateBucketConfiguration";
  if (!Buffer.from(body).includes(root)) return undefined;
  const set = requireOnlyChildren(parseXml(body, root), ["LocationConstraint", "Tags"]).first("Tags");
  const tags = set ? tagsOfElement(requireOnlyChildren(set, ["Tag"]), { countMax: Infinity }) : [];
  return tags.length > 0 ? Object.fromEntries(tags) : undefined;
}

export async function headBucket(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const { region = regionDefault } = call.context;
  return { status: 200, headers: { "x-amz-bucket-region": region, "Content-Type": "application/xml" } };
}

export async function deleteBucket(call: Call): Promise<Answer> {
  const { id, versioning } = await call.bucketInfo();
  try {
    await call.fs.buckets.delete(call.bucket, { actsFor: auditNameOf(call.identity) });
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    // The SuperNode's refusal names the DataNodes by their numbers only.
    if (error.code === "unavailable" && error.details.nodes?.length)
      throw new S3Error("ServiceUnavailable", error.message, { cause: thrown });
    if (error.code !== "precondition_failed") throw thrown;
    requireNoSnapshots(await call.fs.buckets.info(call.bucket));
    // The error code does not say why the cluster refused, so check whether the bucket has any file or version.
    for await (const _file of call.fs[versioning ? "versions" : "list"](call.bucket, { pageSize: 1 })) {
      throw new S3Error("BucketNotEmpty", "The bucket you tried to delete is not empty", { cause: thrown });
    }
    const message = "The bucket is being deleted or written to, or may have files that a DataNode has lost.";
    throw new S3Error("ServiceUnavailable", message, { cause: thrown });
  }
  await call.context.buckets.untilGone(call.bucket);
  // The DataNodes free the parts. Records that are left here go when their uploads count as abandoned.
  await call.context.uploads.closeAll(id).catch((thrown: unknown) => {
    call.context.log.warn("s3.upload-not-forgotten", { bucket: call.bucket, error: QuorumError.from(thrown) });
  });
  return noContent;
}

/** MinIO's forced delete (`mc rb --force`). It needs every right that emptying the bucket by hand would. */
export async function forceDeleteBucket(call: Call): Promise<Answer> {
  const { access, bucket, fs } = call;
  await access.require({ action: "s3:ForceDeleteBucket", bucket });
  await call.bucketInfo();
  // Whatever would keep the bucket must do so while it has its objects. Only the SuperNode is sure to know.
  const info = await fs.buckets.info(bucket);
  if (info.objectLock) throw new S3Error("MethodNotAllowed", "A bucket with Object Lock allows no forced delete.");
  if (info.site && info.site.role !== "off")
    throw new S3Error("MethodNotAllowed", "A bucket with a second site allows no forced delete.");
  requireNoSnapshots(info);
  await purgeObjects(call, { isVersioned: info.versioning !== undefined });
  return deleteBucket(call);
}

function requireNoSnapshots({ name, snapshots }: BucketInfo): void {
  if (!snapshots?.length) return;
  throw new S3Error("BucketNotEmpty", `The bucket has snapshots. See them with: quorumfs snapshot list ${name}`);
}

export async function getBucketLocation(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const { region = regionDefault } = call.context;
  // S3 returns an empty element for us-east-1.
  return { status: 200, body: xmlDocument("LocationConstraint", region === regionDefault ? "" : region) };
}

export async function getBucketRequestPayment(call: Call): Promise<Answer> {
  await call.bucketInfo();
  return { status: 200, body: xmlDocument("RequestPaymentConfiguration", text("Payer", "BucketOwner")) };
}
