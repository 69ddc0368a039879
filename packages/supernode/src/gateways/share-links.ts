/**
 * Share links are presigned S3 URLs. The SuperNode signs them with the caller's key, so a caller that has logged in
 * with a certificate needs no secret, and a link stops working when that key does.
 */
import {
  type AccessRequest,
  type CallContext,
  type Clock,
  denied,
  describePrincipal,
  formatFileName,
  invalidArgument,
  isAllowed,
  type Log,
  may,
  maySee,
  notAllowed,
  parseAccessRule,
  parseFileName,
  type Principal,
  requireAction,
  type SigningKey,
} from "@quorumfs/core";
import type { CreateLinkRequest, CreateLinkResponse } from "@quorumfs/proto";
import { parseGatewayUrl } from "@quorumfs/service/http";
import aws4 from "aws4";
import type { AccessKeys } from "../access/access-keys.js";
import type { StoredKey } from "../access/access-state.js";
import type { KnownKeys } from "../access/guard.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { signatureTime } from "./adapters/signature-time.js";
import type { GatewayList } from "./gateway-list.js";

/** The limit of Signature Version 4. */
const validMsMax = 7 * 24 * 60 * 60 * 1000;
/**
 * The key that signs links for `trusted` callers, which need no key because the cluster does not require TLS. Created
 * on first use; the empty id and secret ask for a random pair.
 */
const sharedKey = { name: "share-links", rules: ["read,write:*"], accessKey: "", secretKey: "" };

export interface ShareLinkOptions {
  readonly state: ClusterState;
  readonly keys: AccessKeys;
  readonly knownKeys: KnownKeys;
  readonly gatewayList: GatewayList;
  readonly log: Log;
  readonly clock: Clock;
}

/** @throws QuorumError `invalid_argument`, `permission_denied`; `precondition_failed` without a gateway */
export async function createLink(
  request: CreateLinkRequest,
  call: CallContext,
  options: ShareLinkOptions,
): Promise<CreateLinkResponse> {
  const { principal, signal } = call;
  const { state, gatewayList, log, clock } = options;
  const { upload, validMs, versionId } = request;
  const shown = upload ? undefined : state.snapshotReadAs(request.bucket)?.bucket.name;
  // A refusal must not tell a stranger that the snapshot exists.
  const original = shown !== undefined && maySee(principal, shown) ? shown : undefined;
  const action = upload ? "s3:PutObject" : original ? "s3:GetObjectVersion" : "s3:GetObject";
  const target = { bucket: original ?? request.bucket, path: request.path };
  // The gateway decides again when the link is used, and knows the rest of the request then.
  const asked = { action, ...target, isPartial: true, existing: "later" } as const;
  requireAction(principal, asked);
  const file = parseFileName(formatFileName(request));
  if (validMs < 1000 || validMs > validMsMax) throw invalidArgument("a link can be valid for 1 second to 7 days");
  if (upload && versionId !== "") throw invalidArgument("a link for an upload cannot name a version");
  const segments = [file.bucket, ...file.path.split("/")];
  if (segments.some((segment) => segment === "." || segment === "..")) {
    throw invalidArgument("a path with . or .. between slashes cannot be shared, because browsers remove them");
  }
  const allowsHttp = request.prefersHttp === true && may(withoutTls(principal), asked);
  const gateway = new URL(
    request.gatewayUrl ? parseGatewayUrl(request.gatewayUrl) : await gatewayList.runningUrl(signal, { allowsHttp }),
  );
  const right = upload ? "write" : "read";
  const signer = await signerFor(call, { right, ...target }, options);
  // Signatures count in whole seconds.
  const signedAtMs = Math.floor(clock.wallMs() / 1000) * 1000;
  const seconds = Math.floor(Math.min(validMs, (signer?.expiresAtMs || Infinity) - signedAtMs) / 1000);
  if (!signer || seconds < 1) {
    const who = principal?.kind === "key" ? describePrincipal(principal) : `access key ${sharedKey.name}`;
    throw denied(`${who} is not allowed to ${right} ${formatFileName(file)}, so it cannot sign this link`);
  }
  const query = new URLSearchParams({ "X-Amz-Date": signatureTime(signedAtMs), "X-Amz-Expires": String(seconds) });
  if (versionId !== "") query.set("versionId", versionId);
  const { path } = aws4.sign(
    {
      service: "s3",
      method: upload ? "PUT" : "GET",
      host: gateway.host,
      path: `/${segments.map(encodeURIComponent).join("/")}?${query.toString()}`,
      signQuery: true,
    },
    {
      accessKeyId: signer.accessKey,
      secretAccessKey: signer.secretKey,
      ...(signer.sessionToken && { sessionToken: signer.sessionToken }),
    },
  );
  const expiresAtMs = signedAtMs + seconds * 1000;
  // Logged but not recorded as an event: any key may create links, and could flood the event log.
  log.info("link.created", { ...file, right, key: signer.name, expiresAtMs });
  return { url: gateway.origin + path, expiresAtMs, key: signer.name };
}

/** The same caller over plain HTTP, which a policy may refuse. */
function withoutTls(principal: Principal | undefined): Principal | undefined {
  if (principal?.kind !== "key" || !principal.surroundings) return principal;
  const { surroundings } = principal;
  return {
    ...principal,
    surroundings: {
      origins: surroundings.origins.map((origin) => ({ ...origin, isEncrypted: false })),
      wallMs: () => surroundings.wallMs(),
      bucketPolicy: (bucket) => surroundings.bucketPolicy(bucket),
      hasPublicBucket: () => surroundings.hasPublicBucket(),
    },
  };
}

/** A link cannot outlive what has signed it; an expiry of 0 means never. */
type Signer = SigningKey & { readonly name: string; readonly expiresAtMs: number | undefined };

/** The rights of a caller with a key are checked already. @returns undefined if there is nothing valid to sign with */
async function signerFor(
  call: CallContext,
  access: AccessRequest,
  { keys, knownKeys }: ShareLinkOptions,
): Promise<Signer | undefined> {
  const { principal } = call;
  if (principal?.kind === "key" && principal.session) return knownKeys.sessionOf(call);
  const { key, secrets } = principal?.kind === "key" ? keys.get(principal.name) : await sharedKeyFor(principal, keys);
  // The first pair is the newest.
  const [pair] = key.pairs;
  if (!pair || !key.enabled || (principal?.kind !== "key" && !isAllowed(key.rules.map(parseAccessRule), access)))
    return undefined;
  return { ...pair, name: key.name, secretKey: secrets.get(pair.accessKey) ?? "" };
}

async function sharedKeyFor(principal: Principal | undefined, keys: AccessKeys): Promise<StoredKey> {
  if (principal?.kind !== "trusted") throw notAllowed(principal, "to create links; log in with an access key");
  if (!keys.has(sharedKey.name)) {
    await keys.create(sharedKey, "the SuperNode, to sign links").catch((thrown: unknown) => {
      // Another call may have created it first.
      if (!keys.has(sharedKey.name)) throw thrown;
    });
  }
  return keys.get(sharedKey.name);
}
