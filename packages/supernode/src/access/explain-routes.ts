/** Answers an operator's questions about access: how a request would be decided, and who can reach a bucket. */
import {
  actionNamed,
  type ActionRequest,
  anonymousName,
  bucketAccessOf,
  type BucketSettings,
  checkBucketName,
  type Clock,
  decide,
  decideInSnapshot,
  dependsOnTags,
  describeDecision,
  formatAccessRule,
  groupsOfClaim,
  type Identity,
  invalidArgument,
  ipAddressIn,
  jwtClaims,
  keysKnownAs,
  noPolicy,
  parseIsoTime,
  type Policy,
  policyAtSite,
  type Question,
  reachIn,
  type RequestFacts,
  type Route,
  s3TagsAttribute,
  scopeOf,
  type Semaphore,
  unaryRoute,
  presentTagsOf,
  withExistingTags,
  withoutKeyPrefix,
} from "@quorumfs/core";
import {
  type Bucket,
  type BucketAccess,
  type CheckAccessRequest,
  type CheckAccessResponse,
  type FileInfo,
  IdentityServiceService,
} from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { DataNodes } from "../state/data-nodes.js";
import type { AccessKeys } from "./access-keys.js";
import type { KnownKeys } from "./guard.js";
import { requireDocument } from "./key-identity.js";

export interface ExplainOptions {
  readonly state: ClusterState;
  readonly dataNodes: Pick<DataNodes, "find">;
  readonly keys: AccessKeys;
  readonly knownKeys: KnownKeys;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  /** Call only while holding that lock. */
  readonly settingsOf: (bucket: Bucket) => BucketSettings;
  readonly clock: Clock;
}

const factByKey = {
  "s3:delimiter": "delimiter",
  "s3:max-keys": "maxKeys",
  "s3:versionid": "versionId",
  "s3:x-amz-acl": "acl",
  "s3:x-amz-copy-source": "copySource",
  "s3:x-amz-metadata-directive": "metadataDirective",
  "s3:x-amz-server-side-encryption": "encryption",
  "s3:x-amz-server-side-encryption-aws-kms-key-id": "kmsKeyId",
  "s3:x-amz-server-side-encryption-customer-algorithm": "customerAlgorithm",
  "s3:x-amz-storage-class": "storageClass",
  "s3:object-lock-mode": "lockMode",
  "s3:object-lock-legal-hold": "legalHold",
} as const satisfies Record<string, keyof RequestFacts>;

export function explainRoutes(options: ExplainOptions): readonly Route[] {
  const { state } = options;
  return [
    unaryRoute(IdentityServiceService.checkAccess, (request) => check(request, options)),
    unaryRoute(IdentityServiceService.listBucketAccess, async ({ bucket }) => ({
      entries: await listAccess(state.requireBucket(bucket).name, options),
    })),
  ];
}

async function check(request: CheckAccessRequest, options: ExplainOptions): Promise<CheckAccessResponse> {
  const action = actionNamed(request.action);
  if (!action)
    throw invalidArgument(
      `there is no action ${JSON.stringify(request.action.slice(0, 80))}; docs/guides/ACCESS.md lists them`,
    );
  const scope = scopeOf(action);
  const isList = action.startsWith("s3:ListBucket");
  const hasBucket = scope === "bucket" || scope === "object";
  if (hasBucket !== (request.bucket !== "") || (!isList && (scope === "object") !== (request.path !== ""))) {
    throw invalidArgument(
      `${action} needs ${scope === "object" ? "a file" : hasBucket ? "a bucket" : "no bucket and no file"}`,
    );
  }
  const bucket = hasBucket ? checkBucketName(request.bucket) : undefined;
  const { claims, facts, existingTags, ...circumstances } = parseContext(request.context, options.clock.wallMs());
  const identity = identityNamed(keyNameOf(request.who, options), claims, options);
  if (!identity) return { allowed: false, reason: `${request.who} is disabled, revoked or has expired`, statement: "" };
  const path = isList || scope === "object" ? request.path : undefined;
  const shown = options.state.snapshotReadAs(request.bucket);
  if (shown && !/^s3:(Get|List)/.test(action))
    return { allowed: false, reason: `bucket ${bucket} is a snapshot, which is read-only`, statement: "" };
  const policy = bucket === undefined ? noPolicy : await bucketPolicyOf(shown?.bucket.name ?? bucket, options);
  const decideOn = (one: ActionRequest, presentTags?: string) => {
    const question = { identity, request: one, ...circumstances };
    return shown
      ? decideInSnapshot(question, { original: shown.bucket, policy, presentTags })
      : decide(question, policy);
  };
  const storedTags = async (): Promise<{
    attributes?: FileInfo["attributes"] | undefined;
    today?: string | undefined;
  }> => {
    const { dataNodes } = options;
    if (!shown) return { attributes: (await dataNodes.find(request, facts.versionId))?.attributes };
    const real = { bucket: shown.bucket.name, path: request.path };
    const file = await dataNodes.find({ ...shown, ...real });
    const today = file && (await presentTagsOf(file, shown.bucket, (id) => dataNodes.find(real, id)));
    return { attributes: file?.attributes, today };
  };
  const asked = {
    action,
    bucket,
    path,
    facts: { ...facts, namedKey: facts.kmsKeyId && withoutKeyPrefix(facts.kmsKeyId) },
  };
  const given = existingTags === undefined ? undefined : { [s3TagsAttribute]: existingTags };
  const stored = !given && dependsOnTags(asked, decideOn) ? await storedTags() : {};
  const decision = decideOn(withExistingTags(asked, given ?? stored.attributes), stored.today);
  return {
    allowed: decision.outcome === "allowed",
    reason: describeDecision(decision),
    statement: decision.statement?.text ?? "",
  };
}

/** @throws QuorumError `invalid_argument` */
function parseContext(
  context: ReadonlyMap<string, string>,
  nowMs: number,
): Pick<Question, "origin" | "wallMs"> & {
  readonly claims: Record<string, string>;
  readonly facts: RequestFacts;
  readonly existingTags: string | undefined;
} {
  const unused = new Map([...context].map(([key, value]) => [key.toLowerCase(), { key, value }]));
  const take = <Value>(name: string, parse: (text: string) => Value | undefined): Value | undefined => {
    const given = unused.get(name);
    unused.delete(name);
    const value = given && parse(given.value);
    if (given && (value === undefined || Number.isNaN(value)))
      throw invalidArgument(`the value of ${given.key} is not valid`);
    return value;
  };
  const texts = (keys: readonly (readonly [key: string, name: string])[]): Record<string, string> =>
    Object.fromEntries(keys.flatMap(([key, name]) => (unused.has(key) ? [[name, take(key, String) ?? ""]] : [])));
  const takeTags = (prefix: string): string | undefined => {
    const tags = [...unused].filter(([name]) => name.startsWith(prefix));
    return (
      new URLSearchParams(texts(tags.map(([name, { key }]) => [name, key.slice(prefix.length)]))).toString() ||
      undefined
    );
  };
  const parsed = {
    origin: {
      address: take("aws:sourceip", ipAddressIn),
      isEncrypted: take("aws:securetransport", (text) => ({ true: true, false: false })[text]) ?? true,
      ...texts([
        ["aws:referer", "referer"],
        ["aws:useragent", "userAgent"],
        ["s3:authtype", "authType"],
      ]),
    },
    wallMs: take("aws:currenttime", parseIsoTime) ?? nowMs,
    claims: texts([...jwtClaims, "groups"].map((claim) => [`jwt:${claim}`, `jwt:${claim}`])),
    existingTags: takeTags("s3:existingobjecttag/"),
    facts: {
      ...texts(Object.entries(factByKey)),
      tags: takeTags("s3:requestobjecttag/"),
      retainUntilMs: take("s3:object-lock-retain-until-date", parseIsoTime),
    },
  };
  const [unknown] = unused.values();
  if (unknown)
    throw invalidArgument(`${JSON.stringify(unknown.key.slice(0, 80))} is not a condition key that can be given`);
  return parsed;
}

/** Also takes an access key or a label. @throws QuorumError `invalid_argument` if several keys have that label */
function keyNameOf(who: string, { keys }: ExplainOptions): string {
  if (who === anonymousName || who.startsWith("group/")) return who;
  const all = [...keys.state.keys.values()].map(({ key }) => key);
  const names = keysKnownAs(who, all).map(({ name }) => name);
  if (names.length <= 1) return names[0] ?? who;
  throw invalidArgument(
    `several keys are called ${JSON.stringify(who)}; name one of them: ${names.slice(0, 10).join(", ")}`,
  );
}

/** @returns undefined if the key is not valid now. @throws QuorumError `not_found` */
function identityNamed(
  who: string,
  claims: Record<string, string>,
  { keys, knownKeys, clock }: ExplainOptions,
): Identity | undefined {
  const { directory, anonymousRules } = knownKeys;
  if (who === anonymousName) return { kind: "anonymous", rules: anonymousRules };
  const session = { id: "", person: "", claims };
  if (who.startsWith("group/")) {
    const group = who.slice("group/".length);
    requireDocument(keys.state, "group", group);
    // A policy's variables stand for themselves.
    return { ...directory.identities.of({ name: "${aws:username}", rules: [] }, { furtherGroups: [group] }), session };
  }
  const [credential] = keys
    .get(who)
    .key.pairs.flatMap(({ accessKey }) => directory.issuer(accessKey, clock.wallMs()) ?? []);
  const trust = credential?.identity?.trust;
  if (!credential || !trust) return credential && directory.identityOf(credential);
  const groups = groupsOfClaim(trust, claims["jwt:groups"]?.split(",") ?? []);
  const ofRole = { ...claims, "jwt:iss": trust.issuer, "jwt:aud": trust.audience };
  return { ...directory.identityOf(credential, groups), session: { ...session, claims: ofRole } };
}

async function listAccess(bucket: string, options: ExplainOptions): Promise<BucketAccess[]> {
  const { keys, documents } = options.keys.state;
  const policy = await bucketPolicyOf(bucket, options);
  // What everybody may do is listed once.
  const nobody: Identity = { kind: "anonymous", rules: [] };
  const forNamed = policy.filter((statement) => statement.effect === "Deny" || !statement.reach(nobody, bucket));
  const claims = Object.fromEntries(jwtClaims.map((claim) => [`jwt:${claim}`, `\${jwt:${claim}}`]));
  const names = [
    anonymousName,
    ...[...documents.values()].flatMap(({ kind, name }) => (kind === "group" ? `group/${name}` : [])).sort(),
    ...[...keys.values()].flatMap(({ key }) => (key.gateway || key.name === anonymousName ? [] : key.name)).sort(),
  ];
  return names.flatMap((who) => {
    const identity = identityNamed(who, claims, options);
    const reach = identity && reachIn(identity, bucket, who === anonymousName ? policy : forNamed);
    if (!reach || reach.rules.length === 0) return [];
    return {
      who,
      rules: reach.rules.map(formatAccessRule),
      sources: [...reach.sources],
      restricted: reach.isRestricted,
    };
  });
}

/** As gateways see it by default, so with what only S3 enforces. */
function bucketPolicyOf(name: string, { state, changes, settingsOf }: ExplainOptions): Promise<Policy> {
  return changes.run(async () => {
    const bucket = state.bucket(name);
    if (!bucket) return noPolicy;
    const access = bucketAccessOf(settingsOf(bucket), {
      bucket: name,
      honorsAcls: false,
      isPolicyForS3Only: !bucket.policy,
    });
    return policyAtSite(bucket, access.statements);
  });
}
