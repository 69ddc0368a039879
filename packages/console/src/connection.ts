import { connect, type ConnectOptions, type Login, type QuorumFs, RenewedLogin } from "@quorumfs/client";
import { type CancelTimer, type Clock, type Log, type Network, QuorumError, type Random } from "@quorumfs/core";

// A running SuperNode answers at once, and a person is waiting.
const connectTimeoutMs = 3_000;
/** Long enough to survive a short break, short enough that an unused console holds no connection. */
const idleMs = 5 * 60_000;

export interface ConnectionOptions {
  /** `host:port` of SuperNodes. */
  readonly endpoints: readonly string[];
  /** Default: a network without a client certificate, so that only the login's rights apply. */
  readonly network?: Network | undefined;
  /** `false`: the cluster has no TLS. */
  readonly login: RenewedLogin | Login | false;
  /** The browser's address, for conditions on `aws:SourceIp`. */
  readonly forwardedFor?: string | undefined;
  /** These name the browser in the audit log: the first with a login, and the second without TLS. */
  readonly addressVoucher?: string | undefined;
  readonly actsFor?: ConnectOptions["actsFor"];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The console's connection to the cluster. It is opened on first use, so an unused console costs nothing. */
export class Connection {
  readonly #options: ConnectionOptions;
  #client: Promise<QuorumFs> | undefined;
  #holders = 0;
  #cancelIdleTimer: CancelTimer | undefined;
  #closed = false;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `unavailable`; `permission_denied` if the login is not valid, or no longer valid */
  client(): Promise<QuorumFs> {
    if (this.#closed) throw new QuorumError({ code: "unavailable", message: "the console is closing" });
    const { endpoints, network, login, forwardedFor, addressVoucher, actsFor, clock, random, log } = this.#options;
    const options = { endpoints, login, forwardedFor, addressVoucher, clock, random, log, timeoutMs: connectTimeoutMs };
    this.#client ??= connect({ ...options, ...(network && { network }), ...(actsFor && { actsFor }) }).catch(
      (error: unknown) => {
        this.#client = undefined;
        // Its renewal may have failed as `unavailable`, but a session that has run out needs a new login.
        if (clock.wallMs() < (this.login?.session?.expiresAtMs ?? Infinity)) throw error;
        throw new QuorumError({ code: "permission_denied", message: "the session has ended", cause: error });
      },
    );
    return this.#client;
  }

  /** The newest login, with the browser's address; undefined if the cluster has no TLS. */
  get login(): Login | undefined {
    const { login, forwardedFor } = this.#options;
    return login ? { ...(login instanceof RenewedLogin ? login.current : login), forwardedFor } : undefined;
  }

  /** Keeps the client open until the result is disposed. */
  acquire(): Disposable {
    this.#holders += 1;
    this.#cancelIdleTimer?.();
    const release = (): void => {
      this.#holders -= 1;
      if (this.#holders > 0 || this.#closed) return;
      this.#cancelIdleTimer = this.#options.clock.after(idleMs, () => void this.#disconnect());
    };
    return { [Symbol.dispose]: release };
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelIdleTimer?.();
    await this.#disconnect();
  }

  async #disconnect(): Promise<void> {
    const connecting = this.#client;
    this.#client = undefined;
    const client = await connecting?.catch(() => undefined);
    await client?.close();
  }
}
