/**
 * The S3 actions that native operations on files amount to. Tags and the ACL are attributes here, so whoever sets or
 * sees those needs their actions too.
 */
import {
  type Action,
  actionOnVersion,
  type ActionRequest,
  decideFor,
  dependsOnTags,
  envelopeOf,
  isAllowed,
  isUnderPolicies,
  may,
  type Principal,
  QuorumError,
  type RequestFacts,
  requireAction,
  s3AclAttribute,
  s3ClassAttribute,
  s3EncryptionAttribute,
  s3EnvelopeAttribute,
  s3TagsAttribute,
  withExistingTags,
} from "@quorumfs/core";
import {
  type AmendVersion,
  type ChangeVersionRequest,
  type DeleteRequest,
  type FileInfo,
  type FileRequest,
  type ListRequest,
  type Mutation,
  type PutRequest,
  RetentionMode,
} from "@quorumfs/proto";

type FileOperation = NonNullable<FileRequest["operation"]>;
type Lock = Pick<AmendVersion, "retention" | "legalHold">;

/** Decides on the version that an operation has found, or on its absence. @returns the refusal, if any */
export type TagCheck = (
  version: { readonly attributes: ReadonlyMap<string, string> } | undefined,
) => QuorumError | undefined;

/**
 * Authorizes an operation within a session exactly like the equivalent standalone call.
 *
 * @param isVersioned whether versioning was ever enabled in a bucket
 * @returns the rest of the decision, if that depends on the tags or the envelope of a stored version
 * @throws QuorumError `permission_denied`
 */
export function requireFileAccess(
  principal: Principal | undefined,
  operation: FileOperation,
  isVersioned: (bucket: string) => boolean,
): TagCheck | undefined {
  // Gateways decide for their clients, and every caller is `trusted` in a cluster that does not require TLS.
  if (principal?.kind === "trusted" || principal?.kind === "gateway") return undefined;
  const undecided: ActionRequest[] = [];
  const admit = (request: ActionRequest): void => {
    if (may(principal, request)) return;
    const keepsEnvelope = operation.$case === "changeVersion" && request.action === "s3:PutObject";
    requireAction(principal, { existing: "later", isPartial: keepsEnvelope, ...request });
    undecided.push(request);
  };
  for (const request of actionsOf(operation)) {
    admit(request);
    const { bucket = "", path } = request;
    const action = actionsOnOnlyVersion[request.action];
    if (action && !isVersioned(bucket) && isUnderPolicies(principal, bucket)) admit({ action, bucket, path });
  }
  // A put can reuse the chunks of the current version, and so give its content other tags.
  if (operation.$case === "put" && operation.value.manifest.byteLength > 0)
    return tagCheckOfRead(principal, operation.value);
  return undecided.length > 0 ? tagCheckOf(principal, undecided) : undefined;
}

/** @returns undefined unless its tags decide whether the caller may read the file's current version */
export function tagCheckOfRead(
  principal: Principal | undefined,
  { bucket, path }: Pick<PutRequest, "bucket" | "path">,
): TagCheck | undefined {
  const request = { action: "s3:GetObject", bucket, path } as const;
  return dependsOnTags(request, (one) => decideFor(principal, one)) ? tagCheckOf(principal, [request]) : undefined;
}

function tagCheckOf(principal: Principal | undefined, requests: readonly ActionRequest[]): TagCheck {
  const { bucket = "", path } = requests[0] ?? {};
  const caller = withPresentPolicy(principal, bucket);
  return (version) => {
    // A caller that may list a file may know that it is missing.
    if (!version && may(caller, { action: "s3:ListBucket", bucket, path })) return undefined;
    try {
      for (const request of requests) requireAction(caller, withFactsOf(version?.attributes, request));
      return undefined;
    } catch (thrown) {
      return QuorumError.from(thrown);
    }
  };
}

/** A restore and new attributes keep the version's envelope, so a policy that demands one goes by that. */
function withFactsOf(attributes: ReadonlyMap<string, string> | undefined, request: ActionRequest): ActionRequest {
  const tagged = request.existing ? request : withExistingTags(request, attributes);
  if (request.action !== "s3:PutObject" || !attributes?.has(s3EnvelopeAttribute)) return tagged;
  return { ...tagged, facts: { ...request.facts, ...encryptionFactsOf(attributes) } };
}

/** Keeps the bucket's policy that holds now. A later one may not have arrived yet when the operation ends. */
export function withPresentPolicy(principal: Principal | undefined, bucket: string): Principal | undefined {
  if (!principal || !("rules" in principal) || !principal.surroundings) return principal;
  const policy = principal.surroundings.bucketPolicy(bucket);
  return { ...principal, surroundings: { ...principal.surroundings, bucketPolicy: () => policy } };
}

/** In a bucket without versions, the id `null` names the file itself, and must not get around a policy about that. */
const actionsOnOnlyVersion: { readonly [Name in Action]?: Action } = {
  "s3:GetObjectVersion": "s3:GetObject",
  "s3:DeleteObjectVersion": "s3:DeleteObject",
};

function actionsOf({ $case, value }: FileOperation): readonly ActionRequest[] {
  switch ($case) {
    case "put":
      return putActions(value);
    case "delete":
      return deleteActions(value);
    case "get":
    case "stat": {
      const { bucket, path } = value;
      const isForWrite = $case === "stat" && value.encryptionOnly;
      return [
        isForWrite
          ? { action: "s3:PutObject", bucket, path, isPartial: true }
          : { action: "s3:GetObject", bucket, path },
      ];
    }
    case "list":
      return listActions(value);
    case "readVersion": {
      const { bucket, path, snapshot } = value;
      const versionId = versionIdAskedBy(value);
      return [{ action: actionOnVersion("s3:GetObject", versionId), bucket, path, facts: { versionId, snapshot } }];
    }
    case "listVersions":
      // With a version among its facts, the key `anonymous` does not allow it.
      return listActions(value).map((request) => ({
        ...request,
        action: "s3:ListBucketVersions",
        facts: { ...request.facts, versionId: "", snapshot: value.snapshot },
      }));
    case "changeVersion":
      return [...changeActions(value), ...originActions(value.mutation)];
    case "cancel":
      return [];
  }
}

/** A file in a snapshot counts as an older version, even while it is also the current one. */
export function versionIdAskedBy({
  versionId = "",
  snapshot,
}: Pick<ChangeVersionRequest, "versionId" | "snapshot">): string {
  return snapshot === undefined ? versionId : "snapshot";
}

export function listActions({ bucket, prefix, delimiter, limit }: Omit<ListRequest, "after">): ActionRequest[] {
  const facts = { delimiter: delimiter || undefined, maxKeys: limit === 0 ? undefined : String(limit) };
  return [{ action: "s3:ListBucket", bucket, path: prefix, facts }];
}

export function putActions({ bucket, path, attributes, lock, mutation }: PutRequest): ActionRequest[] {
  const facts = factsOf(attributes, { retention: lock?.retention, legalHold: lock?.legalHold || undefined });
  const requests: ActionRequest[] = [{ action: "s3:PutObject", bucket, path, facts }, ...originActions(mutation)];
  // Otherwise `tagKeeperOfPut` decides on these two, when it has seen whether they change.
  const { tags, acl }: RequestFacts = mutation?.keepTagsOf === undefined ? facts : {};
  const further = [
    [tags, "s3:PutObjectTagging"],
    [acl, "s3:PutObjectAcl"],
    [facts.lockMode, "s3:PutObjectRetention"],
    [facts.legalHold, "s3:PutObjectLegalHold"],
  ] as const;
  for (const [fact, action] of further)
    if (fact !== undefined) requests.push(withExistingTags({ action, bucket, path, facts }));
  return requests;
}

export function deleteActions({ bucket, path, mutation }: DeleteRequest): ActionRequest[] {
  return [{ action: "s3:DeleteObject", bucket, path }, ...originActions(mutation)];
}

/** Times decide what lifecycle rules remove and what a file held in the past, so only an operator may set them. */
function originActions(mutation: Mutation | undefined): ActionRequest[] {
  return mutation?.origin || mutation?.siteTurn !== undefined ? [{ action: "quorumfs:Operate" }] : [];
}

function changeActions(request: ChangeVersionRequest): ActionRequest[] {
  const { bucket, path, change, bypassGovernance } = request;
  const versionId = versionIdAskedBy(request);
  const amendment = change?.$case === "amend" ? change.value : {};
  const facts = { ...factsOf(amendment.attributes?.attributes, amendment), versionId };
  const onFile = (action: Action): ActionRequest => ({ action, bucket, path, facts });
  const onVersion = (action: Action): ActionRequest => onFile(actionOnVersion(action, versionId));
  const bypass = bypassGovernance ? [onFile("s3:BypassGovernanceRetention")] : [];
  switch (change?.$case) {
    case "restore":
      // The new version gets the tags and the ACL of the old one, if that has any.
      return [
        { ...onVersion("s3:GetObject"), facts: { ...facts, snapshot: request.snapshot } },
        ...(["s3:PutObject", "s3:PutObjectTagging", "s3:PutObjectAcl"] as const).map((action) =>
          withExistingTags(onFile(action)),
        ),
        ...bypass,
      ];
    case "amend": {
      const { attributes, retention, legalHold, rewrap } = change.value;
      // All attributes are replaced. They include the ACL, so a caller that may only write could read by publishing.
      const replacing = [
        "s3:GetObject",
        "s3:PutObject",
        "s3:PutObjectTagging",
        "s3:DeleteObjectTagging",
        "s3:PutObjectAcl",
      ] as const;
      const requests = [
        ...(attributes ? replacing.map(onVersion) : []),
        // A wrong envelope destroys the content.
        ...(rewrap ? [onFile("s3:DeleteObjectVersion")] : []),
        ...(retention ? [onFile("s3:PutObjectRetention")] : []),
        // Lifting a hold can let a lifecycle rule purge the version.
        ...(legalHold === undefined
          ? []
          : [{ ...onFile("s3:PutObjectLegalHold"), furtherRight: legalHold ? undefined : ("purge" as const) }]),
      ];
      return [...(requests.length > 0 ? requests : [onFile("s3:PutObject")]), ...bypass];
    }
    case "purge":
    case undefined:
      return [onFile("s3:DeleteObjectVersion"), ...bypass];
  }
}

const lockModes: Partial<Record<RetentionMode, string>> = {
  [RetentionMode.RETENTION_MODE_GOVERNANCE]: "GOVERNANCE",
  [RetentionMode.RETENTION_MODE_COMPLIANCE]: "COMPLIANCE",
};

function factsOf(attributes: ReadonlyMap<string, string> | undefined, { retention, legalHold }: Lock): RequestFacts {
  const lockMode = retention && lockModes[retention.mode];
  return {
    acl: attributes?.get(s3AclAttribute),
    tags: attributes?.get(s3TagsAttribute),
    storageClass: attributes?.get(s3ClassAttribute),
    lockMode,
    retainUntilMs: lockMode ? retention.untilMs : undefined,
    legalHold: legalHold === undefined ? undefined : legalHold ? "ON" : "OFF",
    ...(attributes && encryptionFactsOf(attributes)),
  };
}

/** The headers with which an S3 client would have asked for what is being stored. */
function encryptionFactsOf(attributes: ReadonlyMap<string, string>): RequestFacts | undefined {
  const text = attributes.get(s3EnvelopeAttribute);
  const envelope = text === undefined ? undefined : envelopeOf({ attributes: { [s3EnvelopeAttribute]: text } });
  switch (envelope?.kind) {
    case "kms":
      return { encryption: "aws:kms", kmsKeyId: envelope.key, namedKey: envelope.key };
    case "s3":
      return { encryption: "AES256", namedKey: envelope.key };
    case "customer":
      return { customerAlgorithm: "AES256" };
    case undefined:
      // SSE-S3 by encrypted disks. Where they are not, the coordinator decides again without this attribute.
      return attributes.get(s3EncryptionAttribute) === "AES256" ? { encryption: "AES256" } : undefined;
  }
}

const guardedAttributes = [
  [s3TagsAttribute, "s3:GetObjectTagging"],
  [s3AclAttribute, "s3:GetObjectAcl"],
] as const;

/**
 * Returns a function that removes the tags and the ACL from a file unless the caller may read them, or undefined if
 * nothing can be hidden from it. A rule that allows a listing shows them too. The file says that it lacks some, so that
 * no copy of it passes for whole.
 */
export function attributeFilterFor(
  principal: Principal | undefined,
  bucket: string,
): (<File extends Pick<FileInfo, "path" | "attributes">>(file: File, versionId?: string) => File) | undefined {
  if (!principal || !("rules" in principal) || !isUnderPolicies(principal, bucket)) return undefined;
  const { rules, policies = [], limits = [], surroundings } = principal;
  const policy = surroundings?.bucketPolicy(bucket) ?? [];
  const mayHide = limits.length > 0 || [...policies, policy].some((one) => one.some(({ effect }) => effect === "Deny"));
  if (!mayHide && isAllowed(rules, { right: "list", bucket })) return undefined;
  const caller = withPresentPolicy(principal, bucket);
  return (file, versionId) => {
    const { path } = file;
    const hidden = guardedAttributes.filter(([name, action]) => {
      if (!file.attributes.has(name)) return false;
      const request = { action: actionOnVersion(action, versionId), bucket, path };
      const { outcome } = decideFor(caller, withExistingTags(request, file.attributes));
      return outcome !== "allowed" && !(outcome === "not allowed" && isAllowed(rules, { right: "list", bucket, path }));
    });
    if (hidden.length === 0) return file;
    return {
      ...file,
      hasHiddenAttributes: true,
      attributes: new Map([...file.attributes].filter(([name]) => !hidden.some(([one]) => one === name))),
    };
  };
}
