/**
 * Decides whether a caller may do something. Its key's rules are checked first, since they need no lookup. Failing
 * that, the bucket's policy or ACL may allow it, and last, for a read, the object's own ACL.
 */
import type { FileInfo } from "@quorumfs/client";
import {
  type AccessRequest,
  isAllowed,
  isBucketVisible,
  isGranted,
  type PolicyAction,
  policyActions,
} from "@quorumfs/core";
import type { Address } from "../http/address.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { aclOf } from "../objects/object-options.js";
import { currentFile } from "../objects/write-condition.js";
import type { Call, GatewayContext } from "../operations/call.js";
import { FailureLog } from "../operations/failure-log.js";
import type { Operation } from "../operations/operations.js";
import { S3Error } from "../s3-error.js";
import { actingFor } from "./acting-for.js";
import type { Identity } from "./identity.js";

/** The action that a policy must allow for an operation. Policies cannot allow unlisted operations. */
const actionOf: Readonly<Record<string, PolicyAction>> = {
  GetObject: "GetObject",
  HeadObject: "GetObject",
  GetObjectAttributes: "GetObject",
  GetObjectAcl: "GetObjectAcl",
  GetObjectTagging: "GetObjectTagging",
  PutObject: "PutObject",
  PostObject: "PutObject",
  CopyObject: "PutObject",
  CreateMultipartUpload: "PutObject",
  UploadPart: "PutObject",
  UploadPartCopy: "PutObject",
  CompleteMultipartUpload: "PutObject",
  AbortMultipartUpload: "AbortMultipartUpload",
  ListParts: "ListMultipartUploadParts",
  PutObjectAcl: "PutObjectAcl",
  PutObjectTagging: "PutObjectTagging",
  DeleteObjectTagging: "DeleteObjectTagging",
  DeleteObject: "DeleteObject",
  DeleteObjects: "DeleteObject",
  HeadBucket: "ListBucket",
  ListObjects: "ListBucket",
  ListObjectsV2: "ListBucket",
  ListObjectVersions: "ListBucketVersions",
  ListMultipartUploads: "ListBucketMultipartUploads",
  GetBucketLocation: "GetBucketLocation",
};

/** Operations that an object's ACL can allow. They call {@link checkAcl} for each version that they read. */
const grantableByAcl: ReadonlySet<string> = new Set(["GetObject", "HeadObject"]);

interface AccessAttempt {
  readonly identity: Identity;
  readonly action: PolicyAction;
  readonly bucket: string;
  /** The file's path, or the listed prefix. If undefined, access to any path is enough. */
  readonly path: string | undefined;
}

export interface S3Request {
  readonly operation: Operation;
  readonly identity: Identity;
  readonly address: Address;
  readonly head: RequestHead;
}

export function isAllowedByKey(request: S3Request): boolean {
  const { permission } = request.operation;
  const { bucket } = request.address;
  const { rules } = request.identity;
  // `own`: the operation checks permissions itself. `visible`: any rule for the bucket is enough.
  // The only supported operation without a bucket is ListBuckets, which lists just those that the caller may see.
  if (permission === "own" || bucket === undefined) return true;
  if (permission === "visible") return isBucketVisible(rules, bucket);
  return isAllowed(rules, { right: permission, bucket, path: pathOf(request) });
}

function pathOf({ operation: { permission }, address, head }: S3Request): string | undefined {
  return permission === "list" ? (parameterOf(head, "prefix") ?? "") : address.key;
}

/**
 * Requires the right from the caller's own key; a policy, an ACL or the `anonymous` key cannot grant it.
 * @throws S3Error `AccessDenied`
 */
export function requireKeyRight(call: Call, access: AccessRequest, identity = call.identity): void {
  if (identity.accessKey === undefined || !isAllowed(identity.rules, access)) throw call.refuse(access, identity);
}

/** Requires the object's ACL to allow the caller to read it. @throws S3Error `AccessDenied` */
export function checkAcl(file: FileInfo, identity: Identity): void {
  if (!isReadableBy(file, identity)) throw accessDenied();
}

function isReadableBy(file: FileInfo, { accessKey }: Identity): boolean {
  // Undefined if the object is private.
  const publicAcl = aclOf(file);
  return publicAcl === "authenticated-read" ? accessKey !== undefined : publicAcl !== undefined;
}

export function accessDenied(): S3Error {
  return new S3Error("AccessDenied", "Access Denied");
}

export class Authorizer {
  readonly #context: Omit<GatewayContext, "authorizer">;
  readonly #refusals: FailureLog;

  constructor(context: Omit<GatewayContext, "authorizer">) {
    this.#context = context;
    this.#refusals = new FailureLog(context);
  }

  /** Whether the caller's key, or the bucket's policy or ACL, allows it. */
  async allows(attempt: AccessAttempt & { readonly path: string }): Promise<boolean> {
    const { identity, action, bucket, path } = attempt;
    return isAllowed(identity.rules, { right: policyActions[action], bucket, path }) || this.#isGranted(attempt);
  }

  /**
   * Checks whether a policy or an ACL allows a request that the caller's key does not. The refusal is the same whether
   * or not the bucket and the object exist, unless the bucket's policy or ACL lets the caller list the object.
   *
   * @returns whether the grant comes from the bucket or from the object's ACL
   * @throws S3Error `AccessDenied`, `NoSuchKey`
   */
  async admit(request: S3Request, requestId: string): Promise<"bucket" | "object"> {
    const { fs, buckets, settings } = this.#context;
    const { operation, identity, address } = request;
    const action = actionOf[operation.name];
    const bucket = buckets.find(address.bucket ?? "");
    if (!action || !bucket) throw accessDenied();
    const path = pathOf(request);
    if (await this.#isGranted({ identity, action, bucket: bucket.name, path })) return "bucket";
    const cachedSettings = await settings.of(bucket);
    if (grantableByAcl.has(operation.name)) {
      const honorsAcls = cachedSettings.honorsAcls && (await settings.confirmed(bucket)).honorsAcls;
      const mayList = await this.#isGranted({ identity, action: "ListBucket", bucket: bucket.name, path });
      const stat = () => (honorsAcls || mayList ? currentFile(fs, `${bucket.name}/${path}`) : undefined);
      const file = await (buckets.areAudited ? actingFor(identity.name, stat) : stat());
      if (honorsAcls && file && isReadableBy(file, identity)) return "object";
      if (mayList && !file) throw new S3Error("NoSuchKey", "The specified key does not exist.");
    }
    if (identity.accessKey === undefined && (action === "GetObject" || action === "ListBucket")) {
      const policyReason = cachedSettings.settings.publicAccessBlock?.restrictPublicBuckets
        ? "the bucket's public access block overrides public policies"
        : `no policy allows s3:${action} here (see quorumfs bucket set --public)`;
      const aclReason = cachedSettings.honorsAcls
        ? `the ${action === "GetObject" ? "object is missing or" : "bucket"} has no public ACL`
        : `ACLs such as public-read are ignored (to honor them: quorumfs bucket set ${bucket.name} --public-acls honor)`;
      const fields = { requestId, operation: operation.name, bucket: bucket.name, path };
      this.#refusals.warn("s3.anonymous-refused", { ...fields, reason: `${policyReason}, and ${aclReason}` });
    }
    throw accessDenied();
  }

  /**
   * Whether the bucket's policy or ACL allows it. The cached settings are enough to refuse. A grant is checked again
   * with settings that the DataNodes have just confirmed, in case it has been revoked.
   */
  async #isGranted({ identity, action, bucket: name, path }: AccessAttempt): Promise<boolean> {
    const { buckets, settings } = this.#context;
    const bucket = buckets.find(name);
    const request = { key: identity.accessKey === undefined ? undefined : identity.name, action, path };
    if (!bucket || !isGranted((await settings.of(bucket)).grants, request)) return false;
    return isGranted((await settings.confirmed(bucket)).grants, request);
  }
}
