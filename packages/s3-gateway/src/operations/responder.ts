/** What the request handler and the APIs behind it (S3, STS, MinIO's admin calls) know of each other. */
import type { IpRange } from "@quorumfs/core";
import type { TokenVerifier } from "@quorumfs/security";
import type { Credentials } from "../auth/identity.js";
import type { RefusalLog } from "../auth/refusal-log.js";
import type { S3GatewayConfig } from "../config.js";
import type { Health } from "../health.js";
import type { Answer, errorAnswer } from "../http/answer.js";
import type { Exchange } from "../http/exchange.js";
import type { RequestHead } from "../http/request-head.js";
import type { MaintenanceCheck } from "../maintenance.js";
import type { Reports } from "../reports.js";
import type { S3Error } from "../s3-error.js";
import type { CallOptions, GatewayContext } from "./call.js";

/** Answers one request, and keeps to itself what it learns on the way. */
export interface Responder {
  /** For metrics and logs. It may become known only during {@link answer}. */
  readonly operation: string | undefined;
  answer(): Promise<Answer> | Answer;
  /** Defaults to S3's format. */
  readonly errorAnswer?: typeof errorAnswer;
  /** Called if {@link answer} has failed. */
  failed?(failure: S3Error): void;
  /** Called when the response has been sent or cut off. */
  ended?(): void;
}

export interface Incoming extends Pick<CallOptions, "checkFile"> {
  readonly exchange: Exchange;
  readonly head: RequestHead;
  readonly requestId: string;
}

export interface ResponderOptions {
  readonly context: GatewayContext;
  readonly credentials: Credentials;
  readonly tokens: Pick<TokenVerifier, "verify">;
  readonly refusals: RefusalLog;
  readonly reports: Pick<Reports, "keyUsed">;
  readonly health: Pick<Health, "check" | "readiness" | "noteSuccess" | "noteOutage">;
  readonly maintenance: Pick<MaintenanceCheck, "objections">;
  readonly config: Pick<
    S3GatewayConfig,
    "domains" | "consoleUrl" | "corsOrigins" | "transfersMax" | "transferBytesMax" | "minioMetrics"
  >;
  readonly proxies: readonly IpRange[];
}
