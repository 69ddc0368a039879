/** Handles one request: authenticates it, finds its operation, checks the permission, and reports the outcome. */
import type { ServerResponse } from "node:http";
import {
  type ActionRequest,
  assert,
  auditNameOf,
  ipAddressIn,
  type IpRange,
  parseIpRange,
  sharerOf,
  Shares,
} from "@quorumfs/core";
import type { RefusalAudit, TokenVerifier } from "@quorumfs/security";
import { isEncrypted, allowsPlaintextDefault } from "@quorumfs/service/http";
import { adminErrorAnswer, isAdminRequest, quotaAttemptOf } from "../admin/admin-request.js";
import { admitScraper, type MetricsScope, metricsScopeOf } from "../admin/metrics-request.js";
import { actingFor } from "../auth/acting-for.js";
import { authenticate, checkOperationIsSigned } from "../auth/authenticate.js";
import { RequestAccess } from "../auth/authorize.js";
import { type Credentials, type Identity, withSession } from "../auth/identity.js";
import { RequestOrigin } from "../auth/origin.js";
import { checkPostPolicy } from "../auth/post-policy.js";
import { ProxyWarnings } from "../auth/proxy-warnings.js";
import { type Attempt, attemptOf, operationNeeding, type RefusedRequest } from "../auth/attempt.js";
import { RunningRequests } from "../auth/running-requests.js";
import { isSignedV4 } from "../auth/signature-v4.js";
import { discardBody } from "../body/discard-body.js";
import { readForm } from "../body/form.js";
import { openBody } from "../body/request-body.js";
import { listenersMax, listenToBucket } from "../buckets/listen.js";
import type { S3GatewayConfig } from "../config.js";
import type { Exchange } from "../http/adapters/s3-server.js";
import { type Address, addressOf, bucketOf } from "../http/address.js";
import { type Answer, type AnswerHeaders, errorAnswer, writeAnswer } from "../http/answer.js";
import { bucketCorsHeaders, corsHeaders, exposeByName } from "../http/cors.js";
import { type RequestHead, requestHeadOf } from "../http/request-head.js";
import type { GatewayInstruments } from "../metrics.js";
import { hasLeadingSlash, withStoredKeys } from "../objects/leading-slash.js";
import { S3Error } from "../s3-error.js";
import { answerSts, isStsRequest, stsErrorAnswer, stsBodyBytesMax } from "../sts/sts.js";
import { Call, type GatewayContext } from "./call.js";
import { FailureLog } from "./failure-log.js";
import type { Reports } from "../reports.js";
import type { Health } from "../health.js";
import { answerHealth, healthPrefix } from "./health.js";
import { type Operation, operationOf } from "./operations.js";
import { checkHeaders, withoutEmptyHeaders } from "./request-headers.js";
import { checkParameters } from "./request-parameters.js";

export interface RequestHandlerOptions {
  readonly context: GatewayContext;
  readonly credentials: Credentials;
  readonly tokens: TokenVerifier;
  readonly refusals: RefusalAudit;
  readonly reports: Pick<Reports, "keyUsed">;
  readonly health: Health;
  readonly config: Pick<
    S3GatewayConfig,
    "domains" | "corsOrigins" | "transfersMax" | "trustedProxies" | "minioMetrics"
  >;
  /** Renders MinIO's page of metrics. */
  readonly metricsPage: (scope: MetricsScope) => Promise<string>;
  /** If set, requests from other machines must use TLS. */
  readonly needsTls?: boolean;
  readonly instruments: GatewayInstruments;
}

type Transfer = "uploads" | "downloads" | "listeners";

export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  readonly #failures: FailureLog;
  readonly #running: RunningRequests;
  readonly #proxies: readonly IpRange[];
  readonly #proxyWarnings: ProxyWarnings;
  readonly #transfers: Readonly<Record<Transfer, Shares>>;

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    this.#failures = new FailureLog(options.context);
    this.#proxyWarnings = new ProxyWarnings(options.context);
    const { transfersMax } = options.config;
    this.#transfers = {
      uploads: new Shares(transfersMax),
      downloads: new Shares(transfersMax),
      listeners: new Shares(listenersMax),
    };
    this.#running = new RunningRequests(options);
    this.#proxies = (options.config.trustedProxies ?? []).flatMap((range) => parseIpRange(range) ?? []);
  }

  /** Never rejects: an error is sent as the response, or cuts the connection if the response has started. */
  async handle(exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    const { context, health, instruments } = this.#options;
    const { clock, random } = context;
    const startedMs = clock.nowMs();
    const { inProgress } = instruments;
    // Probes come day and night, and must not keep an unused server from resting.
    if (!request.url?.startsWith(healthPrefix)) clock.pace?.use();
    inProgress.requests += 1;
    const requestId = Buffer.from(random.bytes(16)).toString("hex");
    const state: RequestState = { operation: "none", headers: { "x-amz-request-id": requestId } };
    // Set even without an Origin, or a browser would reuse this response, which lacks CORS headers, for a script.
    if (this.#options.config.corsOrigins.length > 0) state.headers["Vary"] = "Origin";
    let answer: Answer;
    let failure: S3Error | undefined;
    try {
      answer = await this.#answer(exchange, requestId, state);
      health.noteSuccess(state.operation);
    } catch (thrown) {
      failure = S3Error.from(thrown);
      // Looking for an unknown bucket fails while no SuperNode is up, which is no outage.
      const bucket = state.attempt && context.buckets.find(state.attempt.bucket);
      if (state.attempt && bucket) health.noteFailure(state.operation, { bucket, path: state.attempt.path }, failure);
      if (failure.status === 403 && state.attempt) {
        this.#audit(exchange, { ...state.attempt, reason: failure.code, requestId });
      }
      if (failure.status === 403 && state.adminCall) {
        const fields = { ...state.adminCall, address: this.#clientOf(request), code: failure.code };
        this.#failures.warn("s3.admin-refused", { requestId, ...fields });
      }
      // A client that has disconnected gets no answer.
      if (failure.status >= 500 && !response.destroyed) {
        const { operation } = state;
        this.#failures.warn("s3.request-failed", { requestId, operation, code: failure.code, error: failure });
      }
      const resource = pathOf(request);
      const answerOf = state.operation === "Admin" ? adminErrorAnswer : errorAnswer;
      answer = state.isSts ? stsErrorAnswer(failure, requestId) : answerOf(failure, { resource, requestId });
    }
    if (exchange.expectsContinue && !state.hasSentContinue) {
      // The client may or may not send the body now, so the start of its next request is unknown.
      state.headers["Connection"] = "close";
    }
    exposeByName(state.headers, answer.headers);
    let { status } = answer;
    let isClientGone = response.destroyed;
    let firstByteMs: number | undefined;
    const isHead = request.method === "HEAD";
    const sendsBody = !isHead && typeof answer.body === "object" && !(answer.body instanceof Uint8Array);
    if (sendsBody) inProgress.bodiesSent += 1;
    const writeOptions = {
      isHead,
      extraHeaders: state.headers,
      onFirstByte: () => (firstByteMs = clock.nowMs()),
      endAfter: request.complete ? undefined : discardBody(request, clock),
    };
    try {
      await writeAnswer(response, answer, writeOptions);
      isClientGone ||= response.destroyed && !response.writableFinished;
    } catch (thrown) {
      failure = S3Error.from(thrown);
      status = failure.status;
      isClientGone ||= response.destroyed;
      const isCut = isClientGone || response.headersSent;
      const fields = { requestId, operation: state.operation, code: failure.code, error: failure };
      if (!isClientGone) this.#failures.warn(isCut ? "s3.answer-cut" : "s3.request-failed", fields);
      if (isCut) response.destroy();
      else await writeAnswer(response, errorAnswer(failure, { resource: pathOf(request), requestId }), writeOptions);
    }
    if (sendsBody) inProgress.bodiesSent -= 1;
    if (state.endUpload) inProgress.bodiesReceived -= 1;
    state.endUpload?.();
    state.endDownload?.();
    inProgress.requests -= 1;
    this.#running.delete(response);
    instruments.recordRequest({
      operation: state.operation,
      status: isClientGone ? undefined : status,
      code: isClientGone || status < 400 ? undefined : failure?.code,
      firstByteSeconds: isClientGone || firstByteMs === undefined ? undefined : (firstByteMs - startedMs) / 1000,
      seconds: (clock.nowMs() - startedMs) / 1000,
    });
  }

  async #answer(exchange: Exchange, requestId: string, state: RequestState): Promise<Answer> {
    const { request, response } = exchange;
    const { context, credentials, config, instruments, reports } = this.#options;
    const { remoteAddress = "" } = request.socket;
    const head = requestHeadOf(request);
    // Runs before the TLS check, because load balancers often probe over plain HTTP.
    const health = answerHealth(head, { health: this.#options.health, domains: config.domains });
    if (health) {
      state.operation = "Health";
      return health;
    }
    // The path is left empty, so that the exception for `/healthz` does not apply: here, that would name a bucket.
    if (this.#options.needsTls && !isEncrypted(request) && !allowsPlaintextDefault({ peer: remoteAddress, path: "" })) {
      throw new S3Error("AccessDenied", "This gateway accepts only HTTPS; change the endpoint to https://.");
    }
    const cors = head.headers["origin"] === undefined ? undefined : await this.#corsHeaders(head);
    if (cors) Object.assign(state.headers, cors);
    if (head.method === "OPTIONS") {
      state.operation = "Preflight";
      if (head.headers["origin"] === undefined || head.headers["access-control-request-method"] === undefined) {
        throw new S3Error(
          "InvalidRequest",
          "Insufficient information. Origin and Access-Control-Request-Method needed.",
        );
      }
      if (cors) return { status: 200 };
      throw new S3Error("AccessDenied", "CORSResponse: This CORS request is not allowed.");
    }
    let address = addressOf(head, config.domains);
    if (address.bucket === undefined && isStsRequest(head)) return this.#answerSts(exchange, head, requestId, state);
    const scope = metricsScopeOf(head, address);
    if (scope) return this.#answerMetrics(exchange, head, scope, state);
    if (isAdminRequest(head, address, context.buckets)) return this.#answerAdmin(exchange, head, state);
    const { bucket = "", isBucketInHost } = address;
    // The bucket may have CORS rules of its own.
    if (config.corsOrigins.length === 0 && context.buckets.find(bucket)?.settingsRevision)
      state.headers["Vary"] = "Origin";
    const attempt = (state.attempt = attemptOf(head, address));
    const nowMs = context.clock.wallMs();
    const hostBucket = isBucketInHost ? bucket : undefined;
    const authentication = authenticate(head, { credentials, nowMs, domains: config.domains, hostBucket });
    let headers = withoutEmptyHeaders(authentication.headers);
    if (hasLeadingSlash({ address, headers })) {
      ({ address, headers } = await withStoredKeys(context, { address, headers }));
      attempt.path = address.key ?? attempt.path;
    }
    const operation = chosenOperation(head, address, headers);
    state.operation = operation.name;
    checkOperationIsSigned(head, operation);
    const noteCaller = (identity: Identity): void => {
      if (identity.kind === "anonymous") return;
      attempt.key = auditNameOf(identity);
      reports.keyUsed(identity.name);
    };
    noteCaller(authentication.identity);
    const origin = new RequestOrigin(request, this.#proxies, this.#proxyWarnings);
    if (attempt.key) origin.authType = authentication.isPresigned ? "REST-QUERY-STRING" : "REST-HEADER";
    const access = new RequestAccess(context, authentication.identity, origin, (refused: ActionRequest) => {
      state.attempt = undefined;
      const subject = { bucket: refused.bucket ?? "", path: refused.path ?? "", key: attempt.key };
      const operationName = operationNeeding(refused.action, operation.name);
      this.#audit(exchange, { operation: operationName, ...subject, reason: "AccessDenied", requestId });
    });
    const admitting = access.admit({ operation, address, head, headers, requestId });
    if (admitting) await admitting;
    if (head.query.length > 0) checkParameters(operation, head, authentication.isPresigned);
    checkHeaders(operation.name, headers);
    const onRefused = () => this.#audit(exchange, { ...attempt, reason: "AccessDenied", requestId });
    this.#running.add(response, { access, onRefused });
    const { clock } = context;
    if (operation.name === "GetObject") state.endDownload = this.#beginTransfer("downloads", access.identity);
    if (operation.run === listenToBucket) state.endDownload = this.#beginTransfer("listeners", access.identity);
    const beginReadingBody = (): void => {
      if (!state.endUpload) {
        state.endUpload = this.#beginTransfer("uploads", access.identity);
        instruments.inProgress.bodiesReceived += 1;
      }
      if (exchange.expectsContinue && !state.hasSentContinue) response.writeContinue();
      state.hasSentContinue = true;
    };
    const call = new Call({
      context,
      head,
      address,
      access,
      headers,
      isEncrypted: isEncrypted(request),
      requestId,
      signal: () => signalOf(response),
      allowSilence: () => void response.setTimeout(0),
      openBody: (options) => {
        const body = openBody(request, head, { payload: authentication.payload, headers }, { clock, ...options });
        beginReadingBody();
        return body;
      },
      readForm: () => {
        beginReadingBody();
        return readForm(request, head, { clock });
      },
      checkPolicy: (fields) => {
        const allowed = checkPostPolicy(fields, { credentials, nowMs, bucket });
        // Only the form says who uploads what.
        access.identity = allowed.identity;
        origin.authType = allowed.identity.kind === "key" ? "POST" : undefined;
        attempt.key = "";
        attempt.path = fields.get("key") ?? "";
        noteCaller(allowed.identity);
        return allowed;
      },
    });
    const run = () => operation.run(call);
    return context.buckets.areAudited ? actingFor(auditNameOf(access.identity), run) : run();
  }

  async #answerSts(exchange: Exchange, head: RequestHead, requestId: string, state: RequestState): Promise<Answer> {
    const { context, credentials, tokens, config, reports } = this.#options;
    const { clock } = context;
    state.isSts = true;
    const unsigned = { payload: { kind: "unsigned" }, headers: head.headers } as const;
    const incoming = openBody(exchange.request, head, unsigned, { clock, bytesMax: stsBodyBytesMax });
    if (exchange.expectsContinue) exchange.response.writeContinue();
    state.hasSentContinue = true;
    const body = await incoming.readAll(stsBodyBytesMax);
    const onOperation = (name: string) => void (state.operation = name);
    return answerSts(
      { head, body, requestId, onOperation },
      { ...context, credentials, tokens, reports, domains: config.domains },
    );
  }

  async #answerMetrics(
    exchange: Exchange,
    head: RequestHead,
    scope: MetricsScope,
    state: RequestState,
  ): Promise<Answer> {
    const { context, credentials, config, reports, metricsPage } = this.#options;
    state.operation = "Metrics";
    if (config.minioMetrics !== "public") {
      state.adminCall = { call: head.path };
      const origin = new RequestOrigin(exchange.request, this.#proxies);
      reports.keyUsed(admitScraper(head, { credentials, origin, wallMs: context.clock.wallMs() }).name);
    }
    const headers = { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" };
    return { status: 200, headers, body: await metricsPage(scope) };
  }

  async #answerAdmin(exchange: Exchange, head: RequestHead, state: RequestState): Promise<Answer> {
    const { request, response } = exchange;
    const { context, credentials, config, reports } = this.#options;
    const { clock } = context;
    state.operation = "Admin";
    state.adminCall = { call: head.path.slice(0, 100) };
    state.attempt = quotaAttemptOf(head);
    // Version 2 would not cover the query, which names the user or the policy.
    if (!isSignedV4(head.headers["authorization"] ?? ""))
      throw new S3Error("AccessDenied", "The request must be signed with Signature Version 4.");
    const nowMs = clock.wallMs();
    const authentication = authenticate(head, { credentials, nowMs, domains: config.domains });
    const { name, accessKey = "", sessionToken } = authentication.identity;
    const signer = withSession(credentials, sessionToken).find(accessKey, nowMs);
    assert(signer !== undefined, "a key that has just been verified can be found");
    reports.keyUsed(name);
    state.adminCall.key = auditNameOf(authentication.identity);
    state.attempt &&= { ...state.attempt, key: state.adminCall.key };
    const origin = new RequestOrigin(request, this.#proxies);
    const { address, claimedAddresses, isEncrypted: isSecure, userAgent, referer } = origin;
    const readBody = async (bytesMax: number): Promise<Uint8Array> => {
      const body = openBody(request, head, authentication, { clock, bytesMax });
      if (exchange.expectsContinue) response.writeContinue();
      state.hasSentContinue = true;
      const content = await body.readAll(bytesMax);
      body.check();
      return content;
    };
    const { answerAdmin } = await import("../admin/admin-api.js");
    const caller = { accessKey, sessionToken, address, claimedAddresses, isEncrypted: isSecure, userAgent, referer };
    const { secretKey } = signer;
    const [sharer, signal] = [sharerOf(authentication.identity), signalOf(response)];
    return answerAdmin({ context, credentials, head, caller, secretKey, sharer, readBody, signal });
  }

  /** @returns the function that ends the transfer */
  #beginTransfer(kind: Transfer, identity: Identity): () => void {
    const end = this.#transfers[kind].tryTake(sharerOf(identity));
    if (end) return end;
    const limit = kind === "listeners" ? listenersMax : this.#options.config.transfersMax;
    throw new S3Error("SlowDown", `This gateway is at its limit of ${limit} ${kind}. Please try again.`, {
      headers: { "Retry-After": 1 },
    });
  }

  /** A bucket's own rules replace the gateway's. */
  async #corsHeaders(head: RequestHead): Promise<AnswerHeaders | undefined> {
    const { context, config } = this.#options;
    const bucket = context.buckets.find(bucketOf(head, config.domains));
    const rules = bucket && (await context.settings.of(bucket)).settings.cors;
    return rules ? bucketCorsHeaders(head, rules) : corsHeaders(head, config.corsOrigins);
  }

  #audit({ request }: Exchange, refused: Omit<RefusedRequest, "address">): void {
    const { remoteAddress = "", remotePort } = request.socket;
    const client = this.#clientOf(request);
    // A proxy does not tell its client's port.
    const address = client === ipAddressIn(remoteAddress) ? undefined : client;
    this.#options.refusals.record({ ...refused, address: address ?? `${remoteAddress}:${remotePort}` });
  }

  #clientOf(request: Exchange["request"]): string | undefined {
    return new RequestOrigin(request, this.#proxies).address;
  }
}

/** What is known about a request by the time it is answered. */
interface RequestState {
  operation: string;
  /** Headers to add to any response. */
  readonly headers: AnswerHeaders;
  hasSentContinue?: boolean;
  endUpload?: () => void;
  endDownload?: () => void;
  isSts?: boolean;
  /** Logged if it is refused, since most administrative calls name no bucket whose audit log could have them. */
  adminCall?: { readonly call: string; key?: string };
  /** Audited if the request is refused. Undefined until the request is parsed, and once its refusal is recorded. */
  attempt?: Attempt | undefined;
}

function chosenOperation(head: RequestHead, { bucket, key }: Address, headers: RequestHead["headers"]): Operation {
  const level = bucket === undefined ? "service" : key === undefined ? "bucket" : "object";
  const operation = operationOf(head.method, level, {
    query: head.query,
    header: (name) => headers[name],
  });
  if (operation) return operation;
  if (head.query.length > 0 && /^(GET|HEAD|PUT|POST|DELETE)$/.test(head.method)) {
    throw new S3Error("NotImplemented", "The operation that the query asks for is not supported.");
  }
  throw new S3Error("MethodNotAllowed", "The specified method is not allowed against this resource.");
}

function signalOf(response: ServerResponse): AbortSignal {
  const controller = new AbortController();
  if (response.destroyed) controller.abort();
  response.once("close", () => {
    if (!response.writableFinished) controller.abort();
  });
  return controller.signal;
}

function pathOf({ url = "" }: Exchange["request"]): string {
  return url.split("?")[0] ?? "";
}
