/** Answers an S3 request: authenticates it, finds its operation, checks the permission, and runs it. */
import { type ActionRequest, auditNameOf, type ShareCounts, sharerOf, Shares } from "@quorumfs/core";
import { isEncrypted } from "@quorumfs/service/http";
import { attemptOf, operationNeeding } from "../auth/attempt.js";
import { authenticate, checkOperationIsSigned } from "../auth/authenticate.js";
import { RequestAccess } from "../auth/authorize.js";
import { type Identity, requireReach } from "../auth/identity.js";
import { RequestOrigin } from "../auth/origin.js";
import { checkPostPolicy } from "../auth/post-policy.js";
import { ProxyWarnings } from "../auth/proxy-warnings.js";
import type { Attempt } from "../auth/refusal-log.js";
import { RunningRequests } from "../auth/running-requests.js";
import { readForm } from "../body/form.js";
import { openBody } from "../body/request-body.js";
import { listenersMax, listenToBucket } from "../buckets/listen.js";
import { outageOf } from "../health.js";
import type { Address } from "../http/address.js";
import { type Answer, errorAnswer } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { GatewayInstruments } from "../request-counts.js";
import { hasLeadingSlash, KeptSlashes, withStoredKeys } from "../objects/leading-slash.js";
import { outageForOperators, S3Error } from "../s3-error.js";
import type { Limit } from "../threads/limit-table.js";
import { Call } from "./call.js";
import { type Operation, operationOf } from "./operations.js";
import { checkHeaders, withoutEmptyHeaders } from "./request-headers.js";
import { checkParameters } from "./request-parameters.js";
import type { Incoming, Responder, ResponderOptions } from "./responder.js";
import { type MemoryUse, transferBudgetBytes, TransferMemory } from "./transfer-memory.js";

type Transfer = Exclude<Limit, "batchKeys" | "transferKib">;

export interface S3ResponderOptions extends ResponderOptions {
  readonly instruments: GatewayInstruments;
  /** Set if other threads share the limits. */
  readonly limitCounts?: ((limit: Limit) => ShareCounts) | undefined;
}

interface Shared extends S3ResponderOptions {
  readonly running: RunningRequests;
  readonly keptSlashes: KeptSlashes;
  readonly proxyWarnings: ProxyWarnings;
  readonly transfers: Readonly<Record<Transfer, Shares>>;
  readonly memory: TransferMemory;
}

/** @returns a maker of responders that share the limits on transfers */
export function s3Responders(options: S3ResponderOptions): (incoming: Incoming, address: Address) => Responder {
  const { transfersMax, transferBytesMax = transferBudgetBytes() } = options.config;
  const sharesOf = (transfer: Transfer, max: number) => new Shares(max, undefined, options.limitCounts?.(transfer));
  const shared = {
    ...options,
    running: new RunningRequests(options),
    keptSlashes: new KeptSlashes(),
    proxyWarnings: new ProxyWarnings(options.context),
    transfers: {
      uploads: sharesOf("uploads", transfersMax),
      downloads: sharesOf("downloads", transfersMax),
      listeners: sharesOf("listeners", listenersMax),
    },
    memory: new TransferMemory(transferBytesMax, options.limitCounts?.("transferKib")),
  };
  return (incoming, address) => new S3Responder(shared, incoming, address);
}

class S3Responder implements Responder {
  operation: string | undefined;
  readonly #options: Shared;
  readonly #incoming: Incoming;
  readonly #address: Address;
  readonly #attempt: Attempt;
  #access: RequestAccess | undefined;
  #isRefusalRecorded = false;
  #hasEnded = false;
  #endUpload: (() => void) | undefined;
  #endDownload: (() => void) | undefined;
  /** The functions that give it back. */
  #heldMemory: Map<MemoryUse, () => void> | undefined;

  constructor(options: Shared, incoming: Incoming, address: Address) {
    this.#options = options;
    this.#incoming = incoming;
    this.#address = address;
    this.#attempt = attemptOf(incoming.head, address);
  }

  async answer(): Promise<Answer> {
    const { context, credentials, config, instruments, reports, refusals, running, proxies, proxyWarnings } =
      this.#options;
    const { exchange, head, requestId } = this.#incoming;
    const { request, response } = exchange;
    const attempt = this.#attempt;
    let address = this.#address;
    const { bucket = "", isBucketInHost } = address;
    const nowMs = context.clock.wallMs();
    const hostBucket = isBucketInHost ? bucket : undefined;
    const authentication = authenticate(head, { credentials, nowMs, domains: config.domains, hostBucket });
    let headers = withoutEmptyHeaders(authentication.headers);
    if (hasLeadingSlash({ address, headers })) {
      ({ address, headers } = await withStoredKeys(context, { address, headers }));
      attempt.path = address.key ?? attempt.path;
    }
    const operation = chosenOperation(head, address, headers);
    this.operation = operation.name;
    checkOperationIsSigned(head, operation);
    const noteCaller = (identity: Identity): void => {
      if (identity.kind === "anonymous") return;
      attempt.key = auditNameOf(identity);
      requireReach(identity, request);
      reports.keyUsed(identity.name);
    };
    noteCaller(authentication.identity);
    const origin = new RequestOrigin(request, proxies, proxyWarnings);
    if (attempt.key) origin.authType = authentication.isPresigned ? "REST-QUERY-STRING" : "REST-HEADER";
    const access = new RequestAccess(context, authentication.identity, origin, (refused: ActionRequest) => {
      this.#isRefusalRecorded = true;
      const subject = { bucket: refused.bucket ?? "", path: refused.path ?? "", key: attempt.key };
      refusals.audit(this.#incoming, { operation: operationNeeding(refused.action, operation.name), ...subject });
    });
    this.#access = access;
    const finding = access.findSnapshot(bucket);
    if (finding) {
      await finding;
      attempt.bucket = access.originalOf(bucket)?.name ?? bucket;
    }
    const admitting = access.admit({ operation, address, head, headers, requestId });
    if (admitting) await admitting;
    if (head.query.length > 0) checkParameters(operation, head, authentication.isPresigned);
    checkHeaders(operation.name, headers);
    running.add(response, { access, onRefused: () => refusals.audit(this.#incoming, attempt) });
    const { clock } = context;
    if (operation.name === "GetObject") this.#endDownload = this.#beginTransfer("downloads", access.identity);
    if (operation.run === listenToBucket) this.#endDownload = this.#beginTransfer("listeners", access.identity);
    const beginReadingBody = (size?: number): void => {
      this.#holdMemory(access.identity, "upload", size);
      if (!this.#endUpload) {
        this.#endUpload = this.#beginTransfer("uploads", access.identity);
        instruments.inProgress.bodiesReceived += 1;
      }
      exchange.askForBody();
    };
    const call = new Call({
      context,
      head,
      address,
      access,
      headers,
      isEncrypted: isEncrypted(request),
      requestId,
      checkFile: this.#incoming.checkFile,
      signal: () => exchange.signal(),
      allowSilence: () => void response.setTimeout(0),
      holdMemory: (use, size) => this.#holdMemory(access.identity, use, size),
      openBody: (options) => {
        const body = openBody(request, head, { payload: authentication.payload, headers }, { clock, ...options });
        beginReadingBody(body.size);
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
    const run = () => this.#options.keptSlashes.watch(call, operation.run(call));
    return access.audited(run);
  }

  errorAnswer(failure: S3Error, request: Parameters<typeof errorAnswer>[1]): Answer {
    const detailed = outageForOperators(failure);
    return errorAnswer(detailed && this.#access?.maySeeMachines() ? detailed : failure, request);
  }

  failed(failure: S3Error): void {
    if (this.#isRefusalRecorded) return;
    const { context, health, refusals } = this.#options;
    // Looking for an unknown bucket fails while no SuperNode is up, which is no outage.
    const bucket = context.buckets.find(this.#attempt.bucket);
    const outage = bucket && this.operation && outageOf(this.operation, { bucket, path: this.#attempt.path }, failure);
    if (outage) health.noteOutage(outage);
    if (failure.status === 403) refusals.audit(this.#incoming, this.#attempt, failure.code);
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#endUpload) this.#options.instruments.inProgress.bodiesReceived -= 1;
    this.#endUpload?.();
    this.#endDownload?.();
    this.#heldMemory?.forEach((giveBack) => giveBack());
    this.#options.running.delete(this.#incoming.exchange.response);
  }

  #holdMemory(identity: Identity, use: MemoryUse, size: number | undefined): void {
    // A copy may take another step after its client has left. Nothing would give that memory back.
    if (!TransferMemory.counts(size) || this.#hasEnded) return;
    // A request that reads many parts does so one after the other.
    (this.#heldMemory ??= new Map()).getOrInsertComputed(use, () =>
      this.#options.memory.take(sharerOf(identity), use, size),
    );
  }

  /** @returns the function that ends the transfer */
  #beginTransfer(kind: Transfer, identity: Identity): () => void {
    const end = this.#options.transfers[kind].tryTake(sharerOf(identity));
    if (end) return end;
    const limit = kind === "listeners" ? listenersMax : this.#options.config.transfersMax;
    throw new S3Error("SlowDown", `This gateway is at its limit of ${limit} ${kind}. Please try again.`, {
      headers: { "Retry-After": 1 },
    });
  }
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
