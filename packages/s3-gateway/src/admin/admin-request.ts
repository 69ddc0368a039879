/** Recognizes and authenticates calls to MinIO's admin API. The rest of it is loaded with the first call. */
import { assert, auditNameOf, sharerOf } from "@quorumfs/core";
import { authenticate } from "../auth/authenticate.js";
import { requireReach, withSession } from "../auth/identity.js";
import { RequestOrigin } from "../auth/origin.js";
import type { Attempt } from "../auth/refusal-log.js";
import { isSignedV4 } from "../auth/signature-v4.js";
import { openBody } from "../body/request-body.js";
import type { BucketNames } from "../buckets/bucket-names.js";
import type { Address } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import type { Incoming, Responder, ResponderOptions } from "../operations/responder.js";
import { S3Error } from "../s3-error.js";

/** A bucket may be called `minio` here. Its objects then give way only to MinIO's library for these calls. */
export function isAdminRequest({ headers }: RequestHead, address: Address, buckets: BucketNames): boolean {
  const { bucket, key = "", isBucketInHost } = address;
  if (bucket !== "minio" || isBucketInHost || !/^(admin|kms)\/v\d+\//.test(key)) return false;
  return !buckets.find(bucket) || headers["user-agent"]?.includes("madmin-go") === true;
}

export function adminResponder(incoming: Incoming, options: ResponderOptions): Responder {
  const { exchange, head } = incoming;
  const { context, credentials, config, reports, refusals, proxies } = options;
  const { clock } = context;
  let key: string | undefined;
  const answer = async (): Promise<Answer> => {
    // Version 2 would not cover the query, which names the user or the policy.
    if (!isSignedV4(head.headers["authorization"] ?? ""))
      throw new S3Error("AccessDenied", "The request must be signed with Signature Version 4.");
    const nowMs = clock.wallMs();
    const authentication = authenticate(head, { credentials, nowMs, domains: config.domains });
    const { name, accessKey = "", sessionToken } = authentication.identity;
    const signer = withSession(credentials, sessionToken).find(accessKey, nowMs);
    assert(signer !== undefined, "a key that has just been verified can be found");
    requireReach(signer, exchange.request);
    reports.keyUsed(name);
    key = auditNameOf(authentication.identity);
    const origin = new RequestOrigin(exchange.request, proxies);
    const { address, claimedAddresses, isEncrypted: isSecure, userAgent, referer } = origin;
    const readBody = async (bytesMax: number): Promise<Uint8Array> => {
      const body = openBody(exchange.request, head, authentication, { clock, bytesMax });
      exchange.askForBody();
      const content = await body.readAll(bytesMax);
      body.check();
      return content;
    };
    const { answerAdmin } = await import("./admin-api.js");
    const caller = { accessKey, sessionToken, address, claimedAddresses, isEncrypted: isSecure, userAgent, referer };
    const { secretKey } = signer;
    const [sharer, signal] = [sharerOf(authentication.identity), exchange.signal()];
    return answerAdmin({ context, credentials, head, caller, secretKey, sharer, readBody, signal });
  };
  const failed = ({ status, code }: S3Error): void => {
    if (status !== 403) return;
    const attempt = quotaAttemptOf(head, key);
    if (attempt) refusals.audit(incoming, attempt, code);
    refusals.logAdminCall(incoming, { call: head.path.slice(0, 100), ...(key && { key }), code });
  };
  return { operation: "Admin", answer, failed, errorAnswer };
}

/** The calls for quotas, in the words of their bucket's audit log. */
function quotaAttemptOf(head: RequestHead, key = ""): Attempt | undefined {
  const verb = /\/([gs]et)-bucket-quota$/.exec(head.path)?.[1];
  const bucket = parameterOf(head, "bucket");
  return verb && bucket ? { operation: `${verb}-settings`, bucket, path: "", key } : undefined;
}

function errorAnswer({ status, code, message }: S3Error, request: { resource: string; requestId: string }): Answer {
  const error = { Code: code, Message: message, Resource: request.resource, RequestId: request.requestId };
  return { status, headers: { "Content-Type": "application/json" }, body: JSON.stringify(error) };
}
