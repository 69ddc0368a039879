/**
 * The Security Token Service, on the same port as S3. It stores nothing, so it works while no SuperNode is up.
 *
 * https://docs.aws.amazon.com/STS/latest/APIReference/API_Operations.html
 */
import type { IncomingMessage } from "node:http";
import {
  type AccessCredential,
  type Clock,
  compilePolicy,
  type Log,
  principalArn,
  principalsOf,
  QuorumError,
  type Random,
  userIdOf,
} from "@quorumfs/core";
import {
  type IssuedSession,
  isSessionName,
  issueRoleSession,
  issueSession,
  sessionMsMax,
  type SessionTerms,
  TokenExpired,
  type TokenVerifier,
} from "@quorumfs/security";
import { isoTimeOf } from "../auth/adapters/time-text.js";
import { tokenHeader } from "../auth/authenticate.js";
import { type Credentials, identityOf, requireReach, withSession } from "../auth/identity.js";
import { isSignedV4, verifyHeaderV4 } from "../auth/signature-v4.js";
import { openBody } from "../body/request-body.js";
import { messageAsSentence } from "../buckets/settings-operations.js";
import type { Answer } from "../http/answer.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { element, text } from "../http/xml.js";
import type { Incoming, Responder, ResponderOptions } from "../operations/responder.js";
import type { Reports } from "../reports.js";
import { S3Error } from "../s3-error.js";

/** Room for AWS's longest token and policy, with every character escaped. */
const bodyBytesMax = 72 * 1024;
/** AWS's limits. */
const policyBytesMax = 2048;
const secondsMin = 900;
const secondsDefault = 3600;
const account = "quorumfs";
const namespace = "https://sts.amazonaws.com/doc/2011-06-15/";

interface StsRequest {
  readonly message: IncomingMessage;
  readonly head: RequestHead;
  readonly body: Uint8Array;
  readonly requestId: string;
  /** Called with the operation's name, once that is known. */
  readonly onOperation: (name: string) => void;
}

interface StsContext {
  readonly credentials: Credentials;
  readonly tokens: Pick<TokenVerifier, "verify">;
  readonly reports: Pick<Reports, "keyUsed">;
  readonly domains: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

type Operation = (parameters: URLSearchParams, request: StsRequest, context: StsContext) => Promise<string>;

const sessionParameters = "RoleArn|RoleSessionName|DurationSeconds|Policy";
/** In AWS, these only give values to condition keys. No policy here can ask for those, so they restrict nothing. */
const labelParameters = String.raw`ExternalId|SourceIdentity|Tags\.member\.\d+\.(Key|Value)|TransitiveTagKeys\.member\.\d+`;
const oneOf = (...names: string[]) => new RegExp(`^(${["Action", "Version", ...names].join("|")})$`);

/** Any other parameter is refused: it may be a restriction, as PolicyArns is. */
const operations = new Map<string, { readonly run: Operation; readonly known: RegExp }>([
  ["AssumeRole", { run: assumeRole, known: oneOf(sessionParameters, labelParameters) }],
  [
    "AssumeRoleWithWebIdentity",
    { run: assumeRoleWithWebIdentity, known: oneOf(sessionParameters, "WebIdentityToken") },
  ],
  ["GetCallerIdentity", { run: getCallerIdentity, known: oneOf() }],
]);

export const stsOperationNames = [...operations.keys()];

/** For a request that names no bucket. */
export function isStsRequest(head: RequestHead): boolean {
  const isForm =
    head.method === "POST" && head.headers["content-type"]?.startsWith("application/x-www-form-urlencoded");
  return isForm === true || parameterOf(head, "Action") !== undefined;
}

export function stsResponder({ exchange, head, requestId }: Incoming, options: ResponderOptions): Responder {
  const { context, config } = options;
  let operation: string | undefined;
  return {
    get operation() {
      return operation;
    },
    errorAnswer: (failure: S3Error) => stsErrorAnswer(failure, requestId),
    async answer(): Promise<Answer> {
      const unsigned = { payload: { kind: "unsigned" }, headers: head.headers } as const;
      const body = openBody(exchange.request, head, unsigned, { clock: context.clock, bytesMax: bodyBytesMax });
      exchange.askForBody();
      const onOperation = (name: string) => void (operation = name);
      const request = {
        message: exchange.request,
        head,
        body: await body.readAll(bodyBytesMax),
        requestId,
        onOperation,
      };
      return answerSts(request, { ...context, ...options, domains: config.domains });
    },
  };
}

/** @throws S3Error */
async function answerSts(request: StsRequest, context: StsContext): Promise<Answer> {
  const { head, body, requestId } = request;
  const parameters = new URLSearchParams([
    ...head.query.map(([...pair]) => pair),
    ...new URLSearchParams(Buffer.from(body).toString()),
  ]);
  const name = parameters.get("Action") ?? "";
  const operation = operations.get(name);
  if (!operation)
    throw new S3Error("InvalidAction", `The action is not supported; use ${stsOperationNames.join(", ")}.`);
  request.onOperation(name);
  for (const [parameter, value] of parameters) {
    // SDKs send an empty list as a parameter without a value.
    if (value === "" || operation.known.test(parameter)) continue;
    throw new S3Error("ValidationError", `The parameter ${parameter.slice(0, 80)} is not supported.`);
  }
  const result = element(`${name}Result`, await operation.run(parameters, request, context));
  const metadata = element("ResponseMetadata", text("RequestId", requestId));
  return {
    status: 200,
    headers: { "Cache-Control": "no-store" },
    body: document(`${name}Response`, result + metadata),
  };
}

function stsErrorAnswer({ status, code, message }: S3Error, requestId: string): Answer {
  const stsCode = code === "InvalidAccessKeyId" ? "InvalidClientTokenId" : code;
  const error = element(
    "Error",
    text("Type", status < 500 ? "Sender" : "Receiver"),
    text("Code", stsCode),
    text("Message", message),
  );
  return { status, body: document("ErrorResponse", error + text("RequestId", requestId)) };
}

/** As in MinIO, the session has the caller's own rights, or fewer. SDKs insist on a RoleArn, which is ignored. */
async function assumeRole(parameters: URLSearchParams, request: StsRequest, context: StsContext): Promise<string> {
  const { credentials, clock, random } = context;
  const signer = signerOf(request, context);
  if ("sessionToken" in signer) throw new S3Error("AccessDenied", "A session cannot start another session.");
  const wallMs = clock.wallMs();
  if (credentials.directory?.role(roleNameOf(parameters), wallMs)) {
    throw new S3Error("AccessDenied", "This role can be assumed only with AssumeRoleWithWebIdentity.");
  }
  const person = parameters.get("RoleSessionName") || signer.name;
  if (!isSessionName(person))
    throw new S3Error("ValidationError", "RoleSessionName can have 64 letters, digits and _+=,.@-.");
  const sourceIdentity = parameters.get("SourceIdentity") || undefined;
  if (sourceIdentity !== undefined && !isSessionName(sourceIdentity))
    throw new S3Error("ValidationError", "SourceIdentity can have 64 letters, digits and _+=,.@-.");
  const session = issueSession(signer, { ...limitsOf(parameters, wallMs), person }, { wallMs, random });
  const owner = { key: signer.name, person, ...(sourceIdentity && { sourceIdentity }) };
  return sessionXml(session, owner, context) + text("SourceIdentity", sourceIdentity);
}

async function assumeRoleWithWebIdentity(
  parameters: URLSearchParams,
  _request: StsRequest,
  context: StsContext,
): Promise<string> {
  const { credentials, tokens, clock, random } = context;
  const { directory } = credentials;
  const token = parameters.get("WebIdentityToken");
  if (!token || !parameters.get("RoleArn"))
    throw new S3Error("ValidationError", "RoleArn and WebIdentityToken are required.");
  const role = directory?.role(roleNameOf(parameters), clock.wallMs());
  const trust = role?.identity?.trust;
  if (!directory || !trust) throw new S3Error("AccessDenied", "The role does not exist, or is disabled.");
  const identity = await tokens.verify(token, trust).catch((thrown: unknown) => {
    const isOutage = QuorumError.from(thrown).code === "unavailable";
    const code =
      thrown instanceof TokenExpired
        ? "ExpiredTokenException"
        : isOutage
          ? "IDPCommunicationError"
          : "InvalidIdentityToken";
    throw new S3Error(code, messageAsSentence(thrown));
  });
  // Only now, so that nobody without a token can have a policy compiled.
  const limits = limitsOf(parameters, clock.wallMs());
  const session = issueRoleSession(role, { ...limits, ...identity }, { directory, wallMs: clock.wallMs(), random });
  context.reports.keyUsed(role.name);
  const subject = text("SubjectFromWebIdentityToken", identity.claims?.["jwt:sub"]);
  return (
    sessionXml(session, { key: role.name, person: identity.person }, context) +
    subject +
    text("Provider", trust.issuer) +
    text("Audience", trust.audience)
  );
}

async function getCallerIdentity(
  _parameters: URLSearchParams,
  request: StsRequest,
  context: StsContext,
): Promise<string> {
  const identity = identityOf(signerOf(request, context), context.credentials);
  const { name, session } = identity;
  const arn = session ? sessionArn(name, session.person) : principalArn(principalsOf(identity)[0] ?? "");
  return text("Arn", arn) + text("UserId", userIdOf(identity)) + text("Account", account);
}

function signerOf(
  { message, head, body }: StsRequest,
  { credentials, domains, clock, reports }: StsContext,
): AccessCredential {
  const authorization = head.headers["authorization"] ?? "";
  if (!isSignedV4(authorization))
    throw new S3Error("AccessDenied", "The request must be signed with Signature Version 4.");
  const options = { credentials: withSession(credentials, head.headers[tokenHeader]), nowMs: clock.wallMs(), domains };
  const { credential } = verifyHeaderV4(head, authorization, options, body);
  requireReach(credential, message);
  reports.keyUsed(credential.name);
  return credential;
}

/** The account in the ARN is ignored, since some tools insist on twelve digits. */
function roleNameOf(parameters: URLSearchParams): string {
  return (parameters.get("RoleArn") ?? "").replace(/^arn:[^:]*:iam::[^:]*:role\//, "");
}

function limitsOf(parameters: URLSearchParams, wallMs: number): Pick<SessionTerms, "expiresAtMs" | "policy"> {
  const seconds = Number(parameters.get("DurationSeconds") || secondsDefault);
  if (!Number.isInteger(seconds) || seconds < secondsMin || seconds * 1000 > sessionMsMax) {
    throw new S3Error("ValidationError", `DurationSeconds must be from ${secondsMin} to ${sessionMsMax / 1000}.`);
  }
  const given = parameters.get("Policy");
  return { expiresAtMs: wallMs + seconds * 1000, policy: given ? packedPolicy(given) : undefined };
}

/** The size is checked first, since a long policy takes long to compile. */
function packedPolicy(given: string): string {
  const withoutSpace = given.replaceAll(/\s/g, "");
  const policy = Buffer.byteLength(withoutSpace) > policyBytesMax ? withoutSpace : checkedPolicy(given);
  if (Buffer.byteLength(policy) <= policyBytesMax) return policy;
  throw new S3Error(
    "PackedPolicyTooLarge",
    `A session's policy can have ${policyBytesMax} bytes, without white space.`,
  );
}

function checkedPolicy(given: string): string {
  try {
    compilePolicy(given, { title: "the session's policy" });
  } catch (thrown) {
    throw new S3Error("MalformedPolicyDocument", messageAsSentence(thrown));
  }
  return JSON.stringify(JSON.parse(given.trim()));
}

function sessionXml(
  session: IssuedSession,
  owner: { readonly key: string; readonly person: string; readonly sourceIdentity?: string },
  { log }: StsContext,
): string {
  const { accessKey, secretKey, sessionToken, expiresAtMs } = session;
  const { key, person } = owner;
  log.info("session.issued", { ...owner, session: accessKey, expiresAtMs });
  const pair = text("AccessKeyId", accessKey) + text("SecretAccessKey", secretKey);
  return (
    element("Credentials", pair, text("SessionToken", sessionToken), text("Expiration", isoTimeOf(expiresAtMs))) +
    element("AssumedRoleUser", text("Arn", sessionArn(key, person)), text("AssumedRoleId", `${key}:${person}`))
  );
}

function sessionArn(key: string, person: string): string {
  return `arn:aws:sts:::assumed-role/${key}/${person}`;
}

function document(root: string, content: string): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n<${root} xmlns="${namespace}">${content}</${root}>`;
}
