/** The way of every request: chooses the API that answers it, sends the answer, and reports the outcome. */
import { allowsPlaintextDefault, isEncrypted } from "@quorumfs/service/http";
import { adminResponder, isAdminRequest } from "../admin/admin-request.js";
import { metricsResponder, type MetricsScope, metricsScopeOf } from "../admin/metrics-request.js";
import { discardBody } from "../body/discard-body.js";
import { addressOf, bucketOf } from "../http/address.js";
import { type Answer, type AnswerHeaders, errorAnswer, writeAnswer } from "../http/answer.js";
import { answerPreflight, bucketCorsHeaders, corsHeaders, exposeByName } from "../http/cors.js";
import type { Exchange } from "../http/exchange.js";
import { type RequestHead, requestHeadOf } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { isStsRequest, stsResponder } from "../sts/sts.js";
import { SiteResponder } from "../website/site-responder.js";
import { consoleRedirect } from "./console-redirect.js";
import { FailureLog } from "./failure-log.js";
import { answerHealth, healthPrefix, isBareOptions } from "./health.js";
import type { Incoming, Responder } from "./responder.js";
import { type S3ResponderOptions, s3Responders } from "./s3-responder.js";

export interface RequestHandlerOptions extends S3ResponderOptions {
  /** Renders MinIO's page of metrics. */
  readonly metricsPage: (scope: MetricsScope) => Promise<string>;
  /** If set, requests from other machines must use TLS. */
  readonly needsTls?: boolean;
}

export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  readonly #failures: FailureLog;
  readonly #s3Responder: ReturnType<typeof s3Responders>;

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    this.#failures = new FailureLog(options.context);
    this.#s3Responder = s3Responders(options);
  }

  /**
   * Never rejects: an error is sent as the response, or cuts the connection if the response has started.
   *
   * @param site the bucket, if the request is for a website
   */
  async handle(exchange: Exchange, site?: string): Promise<void> {
    const { request, response } = exchange;
    const { context, config, health, maintenance, instruments } = this.#options;
    const { clock, random } = context;
    const startedMs = clock.nowMs();
    const { inProgress } = instruments;
    // Probes come day and night, and must not keep an unused server from resting.
    if (!request.url?.startsWith(healthPrefix) && !isBareOptions(request)) clock.pace?.use();
    inProgress.requests += 1;
    const requestId = Buffer.from(random.bytes(16)).toString("hex");
    // A browser would otherwise guess the type of an upload that has no valid one, and run it as a page.
    const extraHeaders: AnswerHeaders = { "x-amz-request-id": requestId, "X-Content-Type-Options": "nosniff" };
    // Set even without an Origin, or a browser would reuse this response, which lacks CORS headers, for a script.
    if (config.corsOrigins.length > 0 || site) extraHeaders["Vary"] = "Origin";
    let answer: Answer;
    let failure: S3Error | undefined;
    let responder: Responder | undefined;
    try {
      const head = requestHeadOf(request, site === undefined);
      // Comes before the TLS check, because load balancers often probe over plain HTTP.
      const probe = site === undefined && answerHealth(head, { health, maintenance, domains: config.domains });
      if (probe) responder = { operation: "Health", answer: () => probe };
      else {
        // A website is public, and its visitors send no credentials.
        if (this.#options.needsTls && site === undefined) requireTls(request);
        if (head.headers["origin"] !== undefined) Object.assign(extraHeaders, await this.#corsHeaders(head, site));
        responder = this.#responderFor({ exchange, head, requestId }, extraHeaders, site);
      }
      answer = await responder.answer();
    } catch (thrown) {
      failure = S3Error.from(thrown);
      responder?.failed?.(failure);
      const failed = { resource: pathOf(request), requestId };
      answer = responder?.errorAnswer?.(failure, failed) ?? errorAnswer(failure, failed);
    }
    const operation = responder?.operation ?? "none";
    if (!failure) health.noteSuccess(operation);
    else if (failure.status >= 500 && !response.destroyed) {
      this.#failures.warn("s3.request-failed", { requestId, operation, code: failure.code, error: failure });
    }
    if (exchange.awaitsContinue) {
      // The client may or may not send the body now, so the start of its next request is unknown.
      extraHeaders["Connection"] = "close";
    }
    exposeByName(extraHeaders, answer.headers);
    let { status } = answer;
    let isClientGone = response.destroyed;
    let firstByteMs: number | undefined;
    const isHead = request.method === "HEAD";
    const sendsBody = !isHead && typeof answer.body === "object" && !(answer.body instanceof Uint8Array);
    if (sendsBody) inProgress.bodiesSent += 1;
    const writeOptions = {
      isHead,
      extraHeaders,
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
      const fields = { requestId, operation, code: failure.code, error: failure };
      if (!isClientGone) this.#failures.warn(isCut ? "s3.answer-cut" : "s3.request-failed", fields);
      if (isCut) response.destroy();
      else await writeAnswer(response, errorAnswer(failure, { resource: pathOf(request), requestId }), writeOptions);
    }
    if (sendsBody) inProgress.bodiesSent -= 1;
    responder?.ended?.();
    inProgress.requests -= 1;
    instruments.recordRequest({
      operation,
      status: isClientGone ? undefined : status,
      code: isClientGone || status < 400 ? undefined : failure?.code,
      firstByteSeconds: isClientGone || firstByteMs === undefined ? undefined : (firstByteMs - startedMs) / 1000,
      seconds: (clock.nowMs() - startedMs) / 1000,
    });
  }

  #responderFor(incoming: Incoming, extraHeaders: AnswerHeaders, site: string | undefined): Responder {
    const { context, config, metricsPage } = this.#options;
    const { head } = incoming;
    if (head.method === "OPTIONS") {
      const isAllowed = "Access-Control-Allow-Origin" in extraHeaders;
      return { operation: "Preflight", answer: () => answerPreflight(head, isAllowed) };
    }
    if (site !== undefined)
      return new SiteResponder(incoming, { bucket: site, context, s3Responder: this.#s3Responder });
    const address = addressOf(head, config.domains);
    if (address.bucket === undefined && isStsRequest(head)) return stsResponder(incoming, this.#options);
    const redirect = address.bucket === undefined && config.consoleUrl && consoleRedirect(incoming, config.consoleUrl);
    if (redirect) return redirect;
    const scope = metricsScopeOf(head, address);
    if (scope) return metricsResponder(incoming, this.#options, () => metricsPage(scope));
    if (isAdminRequest(head, address, context.buckets)) return adminResponder(incoming, this.#options);
    // The bucket may have CORS rules of its own.
    if (config.corsOrigins.length === 0 && context.buckets.find(address.bucket ?? "")?.settingsRevision)
      extraHeaders["Vary"] = "Origin";
    return this.#s3Responder(incoming, address);
  }

  /** A bucket's own rules replace the gateway's. */
  async #corsHeaders(head: RequestHead, site: string | undefined): Promise<AnswerHeaders | undefined> {
    const { context, config } = this.#options;
    const bucket = context.buckets.find(site ?? bucketOf(head, config.domains));
    const rules = bucket && (await context.settings.of(bucket)).settings.cors;
    return rules ? bucketCorsHeaders(head, rules) : corsHeaders(head, config.corsOrigins);
  }
}

function requireTls(request: Exchange["request"]): void {
  // The path is left empty, so that the exception for `/healthz` does not apply: here, that would name a bucket.
  if (isEncrypted(request) || allowsPlaintextDefault({ peer: request.socket.remoteAddress ?? "", path: "" })) return;
  throw new S3Error("AccessDenied", "This gateway accepts only HTTPS; change the endpoint to https://.");
}

function pathOf({ url = "" }: Exchange["request"]): string {
  return url.split("?")[0] ?? "";
}
