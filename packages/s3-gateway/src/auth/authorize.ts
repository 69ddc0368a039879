/**
 * Asks the evaluator in core about one S3 request. Most requests are decided at once, with the cached settings. If only
 * the bucket allows a request, the DataNodes must first confirm that those settings are current.
 */
import type { BucketInfo, FileInfo, QuorumFs } from "@quorumfs/client";
import {
  type Action,
  actionOnVersion,
  type ActionRequest,
  auditNameOf,
  type Clock,
  decide,
  decideInSnapshot,
  type Decision,
  denialsOfKeys,
  dependsOnTags,
  hasBusinessIn,
  minioAdvice,
  noPolicy,
  objectAclPolicy,
  type Policy,
  policyAtSite,
  presentTagsOf,
  type RequestFacts,
  scopeOf,
  withExistingTags,
} from "@quorumfs/core";
import type { BucketNames } from "../buckets/bucket-names.js";
import type { CachedSettings, SettingsCache } from "../buckets/settings-cache.js";
import { isoDateOf } from "../http/adapters/http-date.js";
import type { Address } from "../http/address.js";
import { decodePercent, parameterOf, type RequestHead } from "../http/request-head.js";
import { aclOf, currentFile, storedFile } from "../objects/stored-file.js";
import type { FailureLog } from "../operations/failure-log.js";
import { S3Error } from "../s3-error.js";
import { actingFor } from "./acting-for.js";
import type { Identity } from "./identity.js";
import type { RequestOrigin } from "./origin.js";

/** These take `versionId`, and find out themselves whether the bucket has versions; see `resolveVersion`. */
const takesVersion =
  /^(HeadObject|GetObjectAttributes|(Get|Delete)Object|(Get|Put|Delete)Object(Tagging|Acl|Retention|LegalHold))$/;
/** Operations that an object's ACL can allow. They call {@link RequestAccess.checkAcl} for each version that they read. */
const grantableByAcl: ReadonlySet<string> = new Set(["GetObject", "HeadObject"]);

export interface AccessContext {
  readonly fs: QuorumFs;
  readonly buckets: BucketNames;
  readonly settings: SettingsCache;
  readonly refusalReasons: FailureLog;
  readonly clock: Clock;
}

/** `visible`: any right in the bucket is enough. `own`: the operation checks permissions itself. */
export type Permission = Action | "visible" | "own";

export interface GuardedOperation {
  /** The name in S3's documentation, also used in metrics. */
  readonly name: string;
  readonly permission: Permission;
  /** Its headers do not have all that conditions may ask about. */
  readonly isPartial: boolean;
}

interface NamedVersion {
  readonly name: string;
  readonly versionId?: string | undefined;
}

export interface S3Request {
  readonly operation: GuardedOperation;
  readonly address: Address;
  readonly head: RequestHead;
  readonly headers: RequestHead["headers"];
  readonly requestId: string;
}

export function accessDenied(): S3Error {
  return new S3Error("AccessDenied", "Access Denied");
}

/** What conditions can know from the headers of a request, or the fields of a form. */
export function factsOfHeaders(headers: RequestHead["headers"]): RequestFacts {
  const until = headers["x-amz-object-lock-retain-until-date"];
  const copySource = headers["x-amz-copy-source"];
  return {
    acl: headers["x-amz-acl"],
    copySource: copySource && plainSource(copySource),
    metadataDirective: headers["x-amz-metadata-directive"],
    encryption: headers["x-amz-server-side-encryption"],
    kmsKeyId: headers["x-amz-server-side-encryption-aws-kms-key-id"],
    customerAlgorithm: headers["x-amz-server-side-encryption-customer-algorithm"],
    storageClass: headers["x-amz-storage-class"],
    tags: headers["x-amz-tagging"],
    lockMode: headers["x-amz-object-lock-mode"],
    retainUntilMs: until === undefined ? undefined : isoDateOf(until)?.getTime(),
    legalHold: headers["x-amz-object-lock-legal-hold"],
  };
}

/** Clients differ in what they escape, and in whether they begin with a slash. A plus sign is a space. */
function plainSource(header: string): string {
  return decodePercent(Buffer.from(header, "latin1").toString().replaceAll("+", " ")).replace(/^\//, "");
}

/** The same request for one version. */
export function onVersionId(request: ActionRequest, versionId: string | undefined): ActionRequest {
  if (!versionId) return request;
  return { ...request, action: actionOnVersion(request.action, versionId), facts: { ...request.facts, versionId } };
}

/** The same request for a version whose tags are at hand. */
export function onFile(request: ActionRequest, file: Pick<FileInfo, "attributes">): ActionRequest {
  return withExistingTags(request, file.attributes);
}

function isAbout({ bucket, path, facts }: ActionRequest, { name, versionId }: NamedVersion): boolean {
  return facts?.versionId === versionId && `${bucket}/${path}` === name;
}

function actionRequestOf(action: Action, { operation, address, head, headers }: S3Request): ActionRequest {
  const { bucket, key } = address;
  const { isPartial } = operation;
  if (!action.startsWith("s3:ListBucket")) {
    return {
      action,
      bucket,
      path: scopeOf(action) === "object" ? key : undefined,
      facts: factsOfHeaders(headers),
      isPartial,
      isAclCall: action.endsWith("ObjectAcl"),
    };
  }
  // HeadBucket asks whether any prefix may be listed.
  const path = isPartial ? undefined : (parameterOf(head, "prefix") ?? "");
  const facts = { delimiter: parameterOf(head, "delimiter") || undefined, maxKeys: parameterOf(head, "max-keys") };
  return { action, bucket, path, facts, isPartial, isHeadBucket: operation.name === "HeadBucket" };
}

export class RequestAccess {
  /** For a browser's upload, this becomes the signer of the form. */
  identity: Identity;
  readonly origin: RequestOrigin;
  readonly #context: AccessContext;
  readonly #onRefused: (request: ActionRequest) => void;
  /** What the operation asks for, apart from a version. */
  #request: ActionRequest | undefined;
  /** What must stay allowed while the operation runs. */
  #admitted: ActionRequest | undefined;
  /** Set if only the object's ACL allows the request. */
  #objectPolicy = noPolicy;
  /** What has been allowed because of tags that were looked up. They may change before the operation reads its version. */
  readonly #allowedByTags = new Set<ActionRequest>();
  /** The version that {@link #admitted} is about, once the operation has it. */
  #served: FileInfo | undefined;
  /** The real buckets of the snapshots that the request names. */
  #originals: Map<string, BucketInfo> | undefined;
  /** What {@link presentTagsOf} has found for files of snapshots, by name. */
  #presentTags: Map<string, string | undefined> | undefined;

  /** @param onRefused audits the refusal of anything but the operation itself */
  constructor(
    context: AccessContext,
    identity: Identity,
    origin: RequestOrigin,
    onRefused: (request: ActionRequest) => void,
  ) {
    this.#context = context;
    this.identity = identity;
    this.origin = origin;
    this.#onRefused = onRefused;
  }

  /**
   * Call this before any decision about a bucket. Its finding holds for the whole request, so that a snapshot which
   * appears meanwhile is not read with the rights to a bucket of its name.
   *
   * @returns a promise only if the name may be that of a snapshot
   */
  findSnapshot(name: string): Promise<void> | undefined {
    const { buckets, settings } = this.#context;
    const original = buckets.originalOf(name);
    if (!original) return undefined;
    // Strangers cause no calls to the SuperNode.
    const { identity } = this;
    const looksUp =
      identity.kind === "key" && hasBusinessIn(identity, original.name, settings.peek(original).statements);
    return buckets.hasSnapshot(original, name, { looksUp }).then((exists) => {
      if (exists) (this.#originals ??= new Map()).set(name, original);
    });
  }

  /** The real bucket, if {@link findSnapshot} has found a snapshot under this name. */
  originalOf(name: string | undefined): BucketInfo | undefined {
    const original = this.#originals?.get(name ?? "");
    return original && (this.#context.buckets.find(original.name) ?? original);
  }

  /** The operation's own action, with these further facts. Only for operations that have one. */
  request(facts?: RequestFacts): ActionRequest {
    if (!this.#request) throw new RangeError("the operation has no action of its own");
    return facts ? { ...this.#request, facts: { ...this.#request.facts, ...facts }, isPartial: false } : this.#request;
  }

  /**
   * Checks the operation's own action. The refusal is the same whether or not the bucket and the object exist, unless
   * the caller may list the object.
   *
   * @returns a promise only if the decision needs a lookup
   * @throws S3Error `AccessDenied`, `NoSuchKey`
   */
  admit(s3Request: S3Request): Promise<void> | undefined {
    const { permission, name } = s3Request.operation;
    const original = this.originalOf(s3Request.address.bucket);
    if (original) this.#requireRead(s3Request, original);
    if (permission === "own") return undefined;
    if (permission === "visible") {
      const bucket = original?.name ?? s3Request.address.bucket ?? "";
      if (hasBusinessIn(this.identity, bucket, noPolicy)) return undefined;
      if (name === "DeleteObjects") return this.#admitDeletes(bucket);
      throw accessDenied();
    }
    const request = (this.#request = actionRequestOf(permission, s3Request));
    // Only these take long. A change of the policy must get its answer, even if it shuts its own caller out.
    if (scopeOf(permission) === "object") this.#admitted = request;
    const versionId = parameterOf(s3Request.head, "versionId");
    if (!versionId && this.#isAllowedAtOnce(request)) return undefined;
    return this.#admitSlowly(s3Request, request, takesVersion.test(name) ? versionId : undefined);
  }

  /** For an operation that learns from its body what it is asked. @throws S3Error `AccessDenied` */
  async admitLate(request: ActionRequest): Promise<void> {
    await this.require(request);
    this.#request = this.#admitted = request;
  }

  /** @throws QuorumError `unavailable` if the bucket's settings are needed, and cannot be fetched */
  async allows(request: ActionRequest): Promise<boolean> {
    return (await this.#decide(request)).outcome === "allowed";
  }

  /** @throws S3Error `AccessDenied` */
  async require(request: ActionRequest): Promise<void> {
    if (!(await this.allows(request))) throw this.refuse(request);
  }

  /** Call this before a named key wraps what the operation writes. @throws S3Error `AccessDenied` */
  checkNamedKey(namedKey: string): void {
    const admitted = this.request();
    const request = { ...admitted, facts: { ...admitted.facts, namedKey } };
    if (this.decideNow(request).outcome === "denied") throw this.refuse(request);
  }

  /** With the cached settings. Only for a bucket that this request has been allowed into already. */
  decideNow(request: ActionRequest): Decision {
    return this.#decideWith(request, this.#context.settings.peek(this.#bucketOf(request)));
  }

  /** Whether `mc admin info` would show them to this caller. A presigned URL or a form may be in anybody's hands. */
  maySeeMachines(): boolean {
    if (this.origin.authType !== "REST-HEADER") return false;
    return this.decideNow({ action: "admin:ServerInfo" }).outcome === "allowed";
  }

  /** @returns the error to throw */
  refuse(request: ActionRequest): S3Error {
    this.#onRefused({ ...request, bucket: this.originalOf(request.bucket)?.name ?? request.bucket });
    return accessDenied();
  }

  /** If the object's ACL has allowed the request, that of the version that is read must too. @throws S3Error */
  checkAcl(file: FileInfo): void {
    if (this.#objectPolicy === noPolicy) return;
    this.#objectPolicy = objectAclPolicy(aclOf(file));
    if (this.decideNow(onFile(this.request(), file)).outcome !== "allowed") throw accessDenied();
  }

  /** Call this with each version that is served, copied or changed. @throws S3Error `AccessDenied` */
  checkTags(version: NamedVersion, file: FileInfo): void {
    if (this.#admitted && isAbout(this.#admitted, version)) this.#served = file;
    for (const request of this.#allowedByTags) {
      if (isAbout(request, version) && this.decideNow(onFile(request, file)).outcome !== "allowed")
        throw this.refuse(request);
    }
  }

  /** Whether the operation may go on, now that the caller's rights are these. */
  async isStillAllowed(identity: Identity): Promise<boolean> {
    this.identity = identity;
    return (
      this.#admitted === undefined || this.allows(this.#served ? onFile(this.#admitted, this.#served) : this.#admitted)
    );
  }

  #requireRead({ head: { method }, operation }: S3Request, { name }: BucketInfo): void {
    if ((method === "GET" || method === "HEAD") && operation.permission !== "own") return;
    if (this.identity.kind !== "key" || !hasBusinessIn(this.identity, name, noPolicy)) throw accessDenied();
    throw new S3Error("AccessDenied", `This bucket is a snapshot, which is read-only. Use the bucket ${name}.`);
  }

  #bucketOf({ bucket }: ActionRequest): BucketInfo | undefined {
    return bucket === undefined ? undefined : (this.originalOf(bucket) ?? this.#context.buckets.find(bucket));
  }

  #decideWith(request: ActionRequest, { statements, honorsAcls }: CachedSettings): Decision {
    const isOwnObject = request.bucket === this.#request?.bucket && request.path === this.#request?.path;
    const hasAcl = this.#objectPolicy !== noPolicy && honorsAcls && isOwnObject;
    const question = { identity: this.identity, request, origin: this.origin, wallMs: this.#context.clock.wallMs() };
    const original = this.originalOf(request.bucket);
    if (original) {
      const presentTags = this.#presentTags?.get(`${request.bucket}/${request.path}`);
      return decideInSnapshot(question, { original, policy: statements, presentTags });
    }
    const policy = statements.length > 0 ? policyAtSite(this.#bucketOf(request), statements) : statements;
    return decide(question, hasAcl ? [...policy, ...this.#objectPolicy] : policy);
  }

  /** A caller's own rights need no settings, and so no SuperNode, unless the bucket's policy has a Deny. */
  #isAllowedAtOnce(request: ActionRequest): boolean {
    const bucket = this.#bucketOf(request);
    const cached = this.#context.settings.peek(bucket);
    if (bucket?.policy?.denies && cached.revision < bucket.policy.revision) return false;
    const decision = this.#decideWith(request, cached);
    return decision.outcome === "allowed" && !decision.isByBucket;
  }

  /** The cached settings are enough to refuse. A grant is checked again, in case it has been taken back. */
  async #decide(request: ActionRequest): Promise<Decision> {
    const { settings } = this.#context;
    const bucket = this.#bucketOf(request);
    if (bucket && this.originalOf(request.bucket)) await this.#findPresentTags(request, bucket);
    if (!bucket || this.#isAllowedAtOnce(request)) return this.decideNow(request);
    const cached = await settings.of(bucket);
    const needsTags = dependsOnTags(request, (one) => this.#decideWith(one, cached));
    const asked = needsTags ? await this.#withStoredTags(request) : request;
    let decision = this.#decideWith(asked, cached);
    if (decision.outcome === "allowed" && decision.isByBucket) {
      decision = this.#decideWith(asked, await settings.confirmed(bucket));
    }
    if (needsTags && decision.outcome === "allowed") this.#allowedByTags.add(request);
    return decision;
  }

  /** Runs calls to the cluster so that the audit log names this request's caller and address. */
  audited<Result>(action: () => Result): Result {
    if (!this.#context.buckets.areAudited) return action();
    return actingFor({ key: auditNameOf(this.identity), address: this.origin.auditAddress }, action);
  }

  async #findPresentTags(request: ActionRequest, original: BucketInfo): Promise<void> {
    const { fs, settings } = this.#context;
    const [untagged, name] = [{ ...request, existing: undefined }, `${request.bucket}/${request.path}`];
    if (this.#presentTags?.has(name) || this.#isAllowedAtOnce(untagged)) return;
    const cached = await settings.of(original);
    if (!dependsOnTags(untagged, (one) => this.#decideWith(one, cached))) return;
    const find = async () => {
      const shown = await storedFile(fs, name, undefined);
      return shown && presentTagsOf(shown, original, (id) => storedFile(fs, `${original.name}/${request.path}`, id));
    };
    const tags = await this.audited(find);
    (this.#presentTags ??= new Map()).set(name, tags);
  }

  async #withStoredTags(request: ActionRequest): Promise<ActionRequest> {
    const { fs } = this.#context;
    const versionId = this.originalOf(request.bucket) ? undefined : request.facts?.versionId;
    const stat = () => storedFile(fs, `${request.bucket}/${request.path}`, versionId);
    return withExistingTags(request, (await this.audited(stat))?.attributes);
  }

  async #admitDeletes(name: string): Promise<void> {
    const { buckets, settings } = this.#context;
    const bucket = buckets.find(name);
    const statements: Policy = bucket ? (await settings.of(bucket)).statements : noPolicy;
    const isAboutDeletes = (action: Action) => action === "s3:DeleteObject" || action === "s3:DeleteObjectVersion";
    const deleting = statements.filter((statement) =>
      statement.reach(this.identity, name)?.actions.some(isAboutDeletes),
    );
    if (!hasBusinessIn(this.identity, name, deleting)) throw accessDenied();
  }

  async #admitSlowly(s3Request: S3Request, request: ActionRequest, versionId: string | undefined): Promise<void> {
    if (versionId && (await this.allows(onVersionId(request, versionId)))) {
      this.#admitted = onVersionId(request, versionId);
      return;
    }
    const { outcome, statement } = await this.#decide(request);
    if (outcome === "allowed") return;
    if (outcome === "denied") throw this.#denial(s3Request, request, statement);
    const bucket = this.#bucketOf(request);
    if (!bucket || outcome !== "not allowed" || this.originalOf(request.bucket)) throw accessDenied();
    if (grantableByAcl.has(s3Request.operation.name) && (await this.#isAllowedByAcl(request, bucket))) return;
    await this.#explainToOperator(s3Request, request, bucket);
    throw accessDenied();
  }

  /** Explains a Deny that would not bind this caller in MinIO, but only to a key that has the right otherwise. */
  #denial(
    { requestId }: S3Request,
    request: ActionRequest,
    { source, text }: Record<"source" | "text", string>,
  ): S3Error {
    const { identity, origin } = this;
    const { clock, refusalReasons } = this.#context;
    const { bucket = "", action } = request;
    const hasRight = decide({ identity, request, origin, wallMs: clock.wallMs() }, noPolicy).outcome === "allowed";
    const bindsKeys = text.startsWith("{") && denialsOfKeys(`{"Statement":${text}}`).length > 0;
    if (identity.kind !== "key" || !hasRight || !bindsKeys) return accessDenied();
    const reason = `${source} denies ${action} to *, which includes every key; ${minioAdvice.denial(bucket)}`;
    refusalReasons.warn("s3.key-denied", { requestId, bucket, key: identity.name, reason });
    return new S3Error("AccessDenied", `Access Denied: ${reason}`);
  }

  /** @throws S3Error `NoSuchKey` if the caller may know that */
  async #isAllowedByAcl(request: ActionRequest, bucket: BucketInfo): Promise<boolean> {
    const { fs, settings } = this.#context;
    const honorsAcls = (await settings.of(bucket)).honorsAcls && (await settings.confirmed(bucket)).honorsAcls;
    const listing = await this.#decide({ action: "s3:ListBucket", bucket: bucket.name, path: request.path });
    const mayReadSome = this.decideNow({ ...request, existing: "later" }).outcome === "allowed";
    const mayList = listing.outcome === "allowed" && (listing.isByBucket || mayReadSome);
    const stat = () => (honorsAcls || mayList ? currentFile(fs, `${bucket.name}/${request.path}`) : undefined);
    const file = await this.audited(stat);
    if (mayList && !file) throw new S3Error("NoSuchKey", "The specified key does not exist.");
    if (!honorsAcls || !file) return false;
    this.#objectPolicy = objectAclPolicy(aclOf(file));
    return this.decideNow(onFile(request, file)).outcome === "allowed";
  }

  async #explainToOperator(
    { operation, requestId }: S3Request,
    { action, path }: ActionRequest,
    bucket: BucketInfo,
  ): Promise<void> {
    if (this.identity.kind !== "anonymous" || (action !== "s3:GetObject" && action !== "s3:ListBucket")) return;
    const { settings, honorsAcls } = await this.#context.settings.of(bucket);
    const policyReason = settings.publicAccessBlock?.restrictPublicBuckets
      ? "the bucket's public access block overrides public policies"
      : `no policy allows ${action} here (see quorumfs bucket set --public)`;
    const aclReason = honorsAcls
      ? `the ${action === "s3:GetObject" ? "object is missing or" : "bucket"} has no public ACL`
      : `ACLs such as public-read are ignored (to honor them: quorumfs bucket set ${bucket.name} --public-acls honor)`;
    const fields = { requestId, operation: operation.name, bucket: bucket.name, path };
    this.#context.refusalReasons.warn("s3.anonymous-refused", {
      ...fields,
      reason: `${policyReason}, and ${aclReason}`,
    });
  }
}
