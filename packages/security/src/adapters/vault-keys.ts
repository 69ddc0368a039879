/** Named keys in the transit engine of Vault or OpenBao. No data key is cached, so a revocation takes effect at once. */
import http from "node:http";
import https from "node:https";
import {
  type ErrorCode,
  isRecord,
  type KeyService,
  type KeyUse,
  keyVersionOf,
  parseKeyName,
  QuorumError,
} from "@quorumfs/core";
import { isNodeError, readSmallStream, smallFileBytesMax } from "@quorumfs/platform";
import { differentKey, noSuchKey } from "../kms/key-errors.js";

interface VaultOptions {
  /** Of the engine, such as `https://vault:8200/v1/transit`. */
  readonly url: string;
  readonly token: () => Promise<string>;
  readonly ca: Buffer | undefined;
  readonly timeoutMs: number;
  readonly defaultKeyName: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** Further calls wait for a connection, within their deadline. */
const connectionsMax = 64;
/** Less than the idle timeouts of load balancers, so that a call does not meet a connection that is closing. */
const idleMs = 4000;
/** How long a key counts as existing without asking again. */
const checkedMs = 10_000;

export class VaultKeys implements KeyService {
  readonly defaultKeyName: string;
  readonly #options: VaultOptions;
  readonly #transport: typeof http | typeof https;
  readonly #agent: http.Agent;
  /** Only names that Vault has. */
  readonly #checkedUntilMs = new Map<string, number>();

  constructor(options: VaultOptions) {
    const { url, ca } = options;
    this.#options = options;
    this.defaultKeyName = options.defaultKeyName;
    this.#transport = url.startsWith("https:") ? https : http;
    this.#agent = new this.#transport.Agent({ keepAlive: true, maxSockets: connectionsMax, timeout: idleMs, ca });
  }

  async wrap(dataKey: Uint8Array, { keyName, context }: KeyUse): Promise<string> {
    // If the token allows it, Vault creates a missing key on first use. A client's typo must not do that.
    if (performance.now() >= (this.#checkedUntilMs.get(keyName) ?? 0)) await this.currentVersion(keyName);
    const request = { plaintext: Buffer.from(dataKey).toString("base64"), ...boundTo(context) };
    const { ciphertext } = await this.#call("encrypt", keyName, request);
    if (typeof ciphertext !== "string" || !/^vault:v\d+:[\w+/=]+$/.test(ciphertext)) throw strangeAnswer();
    return ciphertext;
  }

  async unwrap(wrapped: string, { keyName, context }: KeyUse): Promise<Uint8Array> {
    if (!wrapped.startsWith("vault:")) throw differentKey(keyName, wrapped);
    const refusal = `cannot unwrap with version ${keyVersionOf(wrapped)} of the key ${keyName}, which may be retired, or a different key of the same name`;
    const { plaintext } = await this.#call("decrypt", keyName, { ciphertext: wrapped, ...boundTo(context) }, refusal);
    if (typeof plaintext !== "string") throw strangeAnswer();
    return Buffer.from(plaintext, "base64");
  }

  async currentVersion(keyName: string): Promise<string> {
    const { type, derived, latest_version: version } = await this.#call("keys", keyName);
    if (typeof type !== "string" || typeof version !== "number") throw strangeAnswer();
    // Other types do not authenticate the context.
    if (!/gcm|poly1305/.test(type) || derived === true) {
      throw failure(
        "precondition_failed",
        `cannot use ${keyName}: create a key of type aes256-gcm96, without derivation`,
      );
    }
    this.#checkedUntilMs.set(keyName, performance.now() + checkedMs);
    return `v${version}`;
  }

  close(): void {
    this.#agent.destroy();
  }

  async #call(verb: string, keyName: string, request?: Fields, refusal = `cannot use ${keyName}`): Promise<Fields> {
    const { status, answer } = await this.#exchange(`${verb}/${parseKeyName(keyName)}`, request);
    const { data, errors } = answer;
    if (status === 200 && isRecord(data)) return data;
    if (!Array.isArray(errors)) throw strangeAnswer(status);
    const reason = errors.join("; ").replaceAll(/\s+/g, " ").slice(0, 200);
    // A wrong path of the engine gives 404 too, but with a reason.
    if (status === 404 && errors.length === 0) throw noSuchKey(keyName);
    if (status === 400) throw failure("precondition_failed", `${refusal} (${reason})`);
    if (status === 403) {
      throw failure("permission_denied", `refuses ${verb}/${keyName}: its token has expired, or lacks that right`);
    }
    throw failure("unavailable", `is unavailable (status ${status}: ${reason}); try again`);
  }

  async #exchange(path: string, request: Fields | undefined): Promise<{ status: number; answer: Fields }> {
    const { url, token, timeoutMs } = this.#options;
    const headers = { "X-Vault-Token": await token(), "X-Vault-Request": "true", "Content-Type": "application/json" };
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
        const options = { method: request ? "POST" : "GET", headers, agent: this.#agent, signal };
        this.#transport.request(`${url}/${path}`, options, resolve).on("error", reject).end(JSON.stringify(request));
      });
      const body = await readSmallStream(response, { name: "the answer", bytesMax: smallFileBytesMax });
      return { status: response.statusCode ?? 0, answer: fieldsOf(body) };
    } catch (cause) {
      // Only the code: the message has the address, which is not for every client.
      const reason = signal.aborted
        ? `no answer in ${timeoutMs} ms`
        : isNodeError(cause)
          ? cause.code
          : "no valid answer";
      throw failure("unavailable", `is unavailable (${reason}); try again`, cause);
    }
  }
}

function boundTo(context: string): Fields {
  return { associated_data: Buffer.from(context).toString("base64") };
}

/** Drops the parser's error, which may quote a data key. */
function fieldsOf(body: Buffer): Fields {
  try {
    const value: unknown = JSON.parse(body.toString());
    return isRecord(value) ? value : {};
  } catch {
    return {};
  }
}

function strangeAnswer(status = 200): QuorumError {
  return failure("unavailable", `is unavailable (status ${status}, and not an answer of the transit API); try again`);
}

function failure(code: ErrorCode, predicate: string, cause?: unknown): QuorumError {
  return new QuorumError({ code, message: `the key service ${predicate}`, cause });
}
