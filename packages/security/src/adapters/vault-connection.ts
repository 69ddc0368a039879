/** Calls to Vault's HTTP API. They follow a standby to the active node, and wait while a rate limit refuses them. */
import { setTimeout as sleep } from "node:timers/promises";
import { BackOff, isLoopback, isRecord, type QuorumError, type Random, Semaphore, tryParseJson } from "@quorumfs/core";
import { HttpClient, isNodeError, proxyFor, readSmallStream, smallFileBytesMax } from "@quorumfs/platform";
import { serviceFailure } from "../kms/key-errors.js";

export interface VaultConnectionOptions {
  /** Of the engine, such as `https://vault:8200/v1/transit`. */
  readonly url: string;
  readonly token: () => Promise<string>;
  readonly ca: Buffer | undefined;
  /** For one attempt, with its redirects. */
  readonly timeoutMs: number;
  /** How long a call waits for a rate limit. Default: `timeoutMs`. */
  readonly throttledMsMax?: number | undefined;
  readonly random: Random;
}

export type Fields = Readonly<Record<string, unknown>>;

interface Reply {
  readonly status: number;
  readonly answer: Fields;
}

/** Further calls wait for a connection, within their deadline. */
const connectionsMax = 64;
/** One is enough, unless the active node has just changed, or its address is that of a load balancer. */
const redirectsMax = 4;
/** Most quotas count by the second, and Vault sends `Retry-After` only if it is configured to. */
const throttledBackOff = { firstMs: 50, longestMs: 500 };

export class VaultConnection {
  readonly #options: VaultConnectionOptions;
  readonly #client: HttpClient;
  /** An agent's `maxSockets` would not count the tunnels that are still opening. */
  readonly #connections = new Semaphore({ unitsMax: connectionsMax });
  /** Throttled calls retry in turn, and new calls wait behind them. Otherwise the new ones would use up each quota. */
  readonly #throttled = new Semaphore({ unitsMax: 1 });
  #isClosed = false;

  constructor(options: VaultConnectionOptions) {
    this.#options = options;
    this.#client = new HttpClient({ tls: { ca: options.ca }, tunnelTimeoutMs: options.timeoutMs });
  }

  /**
   * @param path below the engine, unless it starts with a slash
   * @param request makes the call a POST
   * @throws QuorumError `unavailable`; `resource_exhausted` if a rate limit lasts too long
   */
  async call(path: string, request?: Fields): Promise<Reply> {
    const { url, timeoutMs, throttledMsMax = timeoutMs, random } = this.#options;
    const attempt = () => this.#attempt(new URL(path, `${url}/`), request);
    const untilMs = performance.now() + throttledMsMax;
    const leftMs = () => Math.max(0, Math.ceil(untilMs - performance.now()));
    const takeTurn = () =>
      this.#throttled.acquire(1, AbortSignal.timeout(leftMs())).catch((cause: unknown) => {
        throw throttledError(cause);
      });
    if (this.#throttled.taken > 0) (await takeTurn())();
    const first = await attempt();
    if (first.status !== 429) return first;
    const endTurn = await takeTurn();
    try {
      for (const backOff = new BackOff(throttledBackOff, random); ;) {
        const reply = await attempt();
        if (reply.status !== 429) return reply;
        if (leftMs() === 0) throw throttledError();
        await sleep(Math.min(leftMs(), backOff.nextMs()));
      }
    } finally {
      endTurn();
    }
  }

  /** Fails the calls that are running. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#connections.close(closedError());
    this.#client.close();
  }

  async #attempt(first: URL, request: Fields | undefined): Promise<Reply> {
    const signal = AbortSignal.timeout(this.#options.timeoutMs);
    for (let url = first, redirects = 0; redirects <= redirectsMax; redirects += 1) {
      const { location, ...reply } = await this.#exchange(url, request, signal);
      if (reply.status !== 307 || location === undefined || !URL.canParse(location, url.href)) return reply;
      const next = new URL(location, url);
      if (!mayCarryToken({ from: url, to: next })) {
        const advice = "give Vault's active node an api_addr with https";
        throw serviceFailure("unavailable", `redirects to an address without HTTPS, which gets no token; ${advice}`);
      }
      url = next;
    }
    throw serviceFailure("unavailable", "is unavailable (too many redirects); try again");
  }

  async #exchange(url: URL, request: Fields | undefined, signal: AbortSignal) {
    const { token, timeoutMs } = this.#options;
    const proxy = proxyFor(url, process.env);
    const headers = { "X-Vault-Token": await token(), "X-Vault-Request": "true", "Content-Type": "application/json" };
    if (this.#isClosed) throw closedError();
    const [method, body] = request ? ["POST", Buffer.from(JSON.stringify(request))] : ["GET"];
    try {
      return await this.#connections.run(async () => {
        const response = await this.#client.send(url, { proxy, method, headers, body, signal });
        const answer = await readSmallStream(response, { name: "the answer", bytesMax: smallFileBytesMax });
        return { status: response.statusCode ?? 0, answer: fieldsOf(answer), location: response.headers.location };
      }, signal);
    } catch (cause) {
      // Only the code: the message has the address, which is not for every client.
      const code = isNodeError(cause) ? cause.code : "no valid answer";
      const reason = signal.aborted ? `no answer in ${timeoutMs} ms` : code;
      throw serviceFailure(
        "unavailable",
        `is unavailable${proxy ? " through HTTPS_PROXY" : ""} (${reason}); try again`,
        cause,
      );
    }
  }
}

/** As with `--kms-vault` itself, plain HTTP must stay on this machine. */
function mayCarryToken({ from, to }: Readonly<Record<"from" | "to", URL>>): boolean {
  return to.protocol === "https:" || (from.protocol === "http:" && to.protocol === "http:" && isLoopback(to.hostname));
}

function closedError(): QuorumError {
  return serviceFailure("cancelled", "has been closed");
}

function throttledError(cause?: unknown): QuorumError {
  return serviceFailure("resource_exhausted", "is at its rate limit; send fewer requests, or raise its quota", cause);
}

/** Drops the parser's error, which may quote a data key. */
function fieldsOf(body: Buffer): Fields {
  const value = tryParseJson(body.toString());
  return isRecord(value) ? value : {};
}
