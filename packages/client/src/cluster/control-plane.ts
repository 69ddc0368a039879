import { type Clock, type Method, type Network, pause, QuorumError, type Random } from "@quorumfs/core";
import { LeaderChannel } from "@quorumfs/rpc";
import { checkTimeout, type ControlOptions, toCallOptions } from "../operation/call-options.js";
import { backoffMs } from "../retry/backoff.js";

// Longer than a SuperNode restart; a longer outage should be reported to the user.
const askRetryLimitMs = 5_000;
// Enough for a SuperNode that is just starting to open its port.
const reconnectMs = 1_500;

export interface ControlPlaneOptions {
  readonly endpoints: readonly string[];
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
}

interface CommandOptions extends ControlOptions {
  /** What the request does, for messages. */
  readonly title: string;
}

interface Retries {
  readonly isRetryable: (error: QuorumError) => boolean;
  readonly retryLimitMs: number;
}

/** Calls to the leading SuperNode. */
export class ControlPlane {
  readonly #options: ControlPlaneOptions;
  readonly #channel: LeaderChannel;
  #closed = false;

  constructor(options: ControlPlaneOptions) {
    this.#options = options;
    this.#channel = new LeaderChannel({
      ...options,
      addresses: options.endpoints,
      connection: { purpose: "control", identity: new Map(), server: { role: "supernode" } },
    });
  }

  get channel(): LeaderChannel {
    if (!this.#closed) return this.#channel;
    throw new QuorumError({ code: "cancelled", message: "the client was closed" });
  }

  /** Makes a call, and retries until a leader answers or time runs out. Only for idempotent calls. */
  async ask<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: ControlOptions = {},
  ): Promise<Response> {
    try {
      return await this.#callWithRetries(method, request, options, {
        isRetryable: isUnanswered,
        retryLimitMs: askRetryLimitMs,
      });
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      throw isUnanswered(error) ? this.#unreachableError(error) : error;
    }
  }

  async #callWithRetries<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: ControlOptions,
    { isRetryable, retryLimitMs }: Retries,
  ): Promise<Response> {
    const { clock, random } = this.#options;
    const call = toCallOptions(options);
    const startedAtMs = clock.nowMs();
    for (let round = 1; ; round += 1) {
      const remainingMs = startedAtMs + call.timeoutMs - clock.nowMs();
      const channel = this.channel;
      try {
        return await channel.unary(method, request, { ...call, timeoutMs: Math.max(1, remainingMs) });
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        const elapsedMs = clock.nowMs() - startedAtMs;
        if (!isRetryable(error) || elapsedMs >= Math.min(retryLimitMs, call.timeoutMs) || this.#closed) throw error;
      }
      await pause(clock, backoffMs(round, random));
    }
  }

  /** Retries only while the request has not been sent. If it was sent and no answer arrives, the outcome is unknown. */
  async command<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CommandOptions,
  ): Promise<Response> {
    try {
      return await this.#callWithRetries(method, request, options, {
        isRetryable: isUnsent,
        retryLimitMs: reconnectMs,
      });
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // `mayHaveRun` is undefined if the SuperNode itself answered, and false if the request was never sent.
      if (error.details.mayHaveRun === undefined || error.code === "unimplemented") throw error;
      if (!error.details.mayHaveRun) throw error.code === "unavailable" ? this.#unreachableError(error) : error;
      throw new QuorumError({
        code: "unknown_outcome",
        message: `cannot tell whether ${options.title} took effect (${error.message})`,
        details: error.details,
        cause: error,
      });
    }
  }

  /**
   * Like {@link command}, but with several SuperNodes it retries on the next leader, which deduplicates by request id.
   */
  async commandWithId<Request extends { requestId?: Uint8Array | undefined }, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CommandOptions,
  ): Promise<Response> {
    const { clock, random } = this.#options;
    if (!this.channel.isGroup) return this.command(method, request, options);
    const requestWithId = { ...request, requestId: request.requestId ?? random.bytes(16) };
    const deadlineMs = clock.nowMs() + checkTimeout(options.timeoutMs);
    try {
      return await this.command(method, requestWithId, options);
    } catch (firstError) {
      const timeoutMs = deadlineMs - clock.nowMs();
      if (QuorumError.from(firstError).code !== "unknown_outcome" || timeoutMs <= 0) throw firstError;
      return this.ask(method, requestWithId, { ...options, timeoutMs }).catch((thrown: unknown) => {
        // These two codes are taken to mean that the leader has looked up the id, and that the first attempt had no
        // effect. After any other error, the outcome of that attempt is still unknown.
        throw ["precondition_failed", "not_found"].includes(QuorumError.from(thrown).code) ? thrown : firstError;
      });
    }
  }

  #unreachableError(cause: QuorumError): QuorumError {
    if (cause.code === "unknown_outcome") return cause;
    return noSuperNodeError(this.#channel.addresses, cause);
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#channel.close();
  }
}

/** Whether a call failed because no leader answered, rather than because the leader refused it. */
export function isUnanswered({ code, details }: QuorumError): boolean {
  if (code === "unknown_outcome") return true;
  return code === "unavailable" && (details.mayHaveRun !== undefined || details.notLeader === true);
}

function isUnsent({ code, details }: QuorumError): boolean {
  return code === "unavailable" && details.mayHaveRun === false;
}

export function noSuperNodeError(endpoints: readonly string[], cause: QuorumError | undefined): QuorumError {
  if (cause?.details.notLeader) return cause;
  const reason = cause ? ` (${cause.message})` : "";
  return new QuorumError({
    code: "unavailable",
    message:
      `no SuperNode answers at ${endpoints.join(" or ")}${reason}; ` +
      "start the server, or if it has another address now, name that or run `quorumfs login HOST`",
    cause,
  });
}
