/** One authenticated call of MinIO's admin API: its JSON, and the way to the SuperNode, which decides. */
import type { AdminCaller, AdminRequest, AdminResult } from "@quorumfs/client";
import { type AdminObstacle, pause, QuorumError } from "@quorumfs/core";
import { decodeText } from "@quorumfs/platform";
import type { Credentials } from "../auth/identity.js";
import { messageAsSentence } from "../buckets/settings-operations.js";
import type { Answer } from "../http/answer.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import type { GatewayContext } from "../operations/call.js";
import { S3Error, type S3ErrorCode } from "../s3-error.js";
import { seal, type Sealer, unseal } from "./sealed-body.js";

export interface AdminCallOptions extends Sealer {
  readonly context: GatewayContext;
  readonly credentials: Credentials;
  readonly head: RequestHead;
  readonly caller: AdminCaller;
  /** Reads and verifies the whole body. */
  readonly readBody: (bytesMax: number) => Promise<Uint8Array>;
}

export type AdminOperation = (call: AdminCall) => Promise<Answer>;

/** Room for the longest policy, with every character escaped. */
const bodyBytesMax = 128 * 1024;
/** Longer than the pause after which this gateway watches the keys again. */
const ownKeysWaitMs = 10_000;
const ownKeysCheckEveryMs = 20;

/** Clients and scripts act on these codes and messages. */
const obstacleErrors: Readonly<Record<AdminObstacle, readonly [S3ErrorCode, string]>> = {
  "no-user": ["XMinioAdminNoSuchUser", "The specified user does not exist."],
  "no-group": ["XMinioAdminNoSuchGroup", "The specified group does not exist."],
  "no-policy": ["XMinioAdminNoSuchPolicy", "The canned policy does not exist."],
  "no-account": ["XMinioInvalidIAMCredentials", "The specified service account is not found."],
  "no-bucket": ["NoSuchBucket", "The specified bucket does not exist"],
  "not-a-user": ["XMinioInvalidIAMCredentials", "This access key belongs to an operator or a service account."],
  "access-key-taken": ["XMinioIAMServiceAccountNotAllowed", "This access key is already taken."],
  "group-not-empty": ["XMinioAdminGroupNotEmpty", "The specified group is not empty; remove its members first."],
  "policy-in-use": ["XMinioIAMPolicyInUse", "The policy is in use; detach it first."],
  unchanged: ["XMinioAdminPolicyChangeAlreadyApplied", "The specified policy change is already in effect."],
};

export function obstacleError(obstacle: AdminObstacle): S3Error {
  return new S3Error(...obstacleErrors[obstacle]);
}

export class AdminCall {
  readonly #options: AdminCallOptions;

  constructor(options: AdminCallOptions) {
    this.#options = options;
  }

  get context(): GatewayContext {
    return this.#options.context;
  }

  /** Empty if it is absent. */
  parameter(name: string): string {
    return parameterOf(this.#options.head, name) ?? "";
  }

  parameters(name: string): string[] {
    return this.#options.head.query.flatMap(([given, value]) => (given === name ? value : []));
  }

  async text(): Promise<string> {
    return decodeText(await this.#options.readBody(bodyBytesMax), "the document");
  }

  async json(): Promise<Fields> {
    return new Fields(await this.text());
  }

  async sealedJson(): Promise<Fields> {
    const bytes = await unseal(await this.#options.readBody(bodyBytesMax), this.#options);
    return new Fields(decodeText(bytes, "the document"));
  }

  async sealedAnswer(value: unknown): Promise<Answer> {
    const body = await seal(Buffer.from(JSON.stringify(value)), this.#options, this.context.random);
    return { status: 200, headers: { "Content-Type": "application/octet-stream" }, body };
  }

  /** Resolves once this gateway enforces the outcome. @throws S3Error */
  async ask(request: AdminRequest): Promise<AdminResult> {
    const { context, credentials, caller, signal } = this.#options;
    const { fs, clock } = context;
    const result = await fs.gateways.administer(caller, request).catch((thrown: unknown) => {
      throw refusalOf(thrown);
    });
    // The SuperNode has waited for the gateways that watch its keys, which this one may not do just now.
    const deadlineMs = clock.nowMs() + ownKeysWaitMs;
    while ((credentials.revision ?? Infinity) < result.revision && !signal.aborted) {
      if (clock.nowMs() >= deadlineMs) {
        throw new S3Error("ServiceUnavailable", "The change is stored, but this gateway has not received it yet.");
      }
      await pause(clock, ownKeysCheckEveryMs, signal);
    }
    if (result.obstacle) throw obstacleError(result.obstacle);
    return result;
  }

  /** For a task whose answer is empty. */
  async change(request: AdminRequest, status = 200): Promise<Answer> {
    await this.ask(request);
    return { status };
  }
}

/** Unlike the messages about files, these are meant for an administrator, and say what to do. */
function refusalOf(thrown: unknown): unknown {
  const { code } = QuorumError.from(thrown);
  if (code === "permission_denied") return new S3Error("AccessDenied", `Access Denied. ${messageAsSentence(thrown)}`);
  const isRefusal = code === "invalid_argument" || code === "precondition_failed" || code === "not_found";
  return isRefusal ? new S3Error("XMinioAdminInvalidArgument", messageAsSentence(thrown), { cause: thrown }) : thrown;
}

export function jsonAnswer(value: unknown): Answer {
  return { status: 200, headers: { "Content-Type": "application/json" }, body: JSON.stringify(value) };
}

/** A JSON object from a client. As in Go, which the clients are written in, `null` and `""` stand for absent. */
export class Fields {
  readonly #values: ReadonlyMap<string, unknown>;

  /** @throws S3Error `InvalidRequest`, as do all methods for a value of another type */
  constructor(text: string) {
    let parsed: unknown;
    try {
      parsed = JSON.parse(text);
    } catch {
      // Refused below, without the parser's message, which may quote a secret.
    }
    if (typeof parsed !== "object" || parsed === null) throw invalid("The body", "a JSON object");
    this.#values = new Map(Object.entries(parsed).filter(([, value]) => value !== null && value !== ""));
  }

  value(name: string): unknown {
    return this.#values.get(name);
  }

  text(name: string): string | undefined {
    const value = this.value(name);
    if (value === undefined || typeof value === "string") return value;
    throw invalid(name, "a string");
  }

  texts(name: string): string[] {
    const value = this.value(name) ?? [];
    if (Array.isArray(value) && value.every((item) => typeof item === "string")) return value;
    throw invalid(name, "a list of strings");
  }

  count(name: string): number {
    const value = this.value(name) ?? 0;
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
    throw invalid(name, "a whole number");
  }
}

/** MinIO has two pairs of words for a status. @throws S3Error `InvalidRequest` */
export function isEnabled(status: string): boolean {
  if (!["enabled", "on", "disabled", "off"].includes(status)) throw invalid("The status", "enabled or disabled");
  return status === "enabled" || status === "on";
}

export function invalid(what: string, kind: string): S3Error {
  return new S3Error("InvalidRequest", `${what} must be ${kind}.`);
}
