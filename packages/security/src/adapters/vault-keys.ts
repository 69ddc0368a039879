/** Named keys in the transit engine of Vault or OpenBao. No data key is cached, so a revocation takes effect at once. */
import {
  type Clock,
  isRecord,
  type KeyService,
  type KeyUse,
  keyVersionOf,
  type Log,
  parseKeyName,
  type QuorumError,
} from "@quorumfs/core";
import { differentKey, noSuchKey, serviceFailure } from "../kms/key-errors.js";
import { type Fields, VaultConnection, type VaultConnectionOptions } from "./vault-connection.js";
import { VaultToken } from "./vault-token.js";

interface VaultOptions extends VaultConnectionOptions {
  readonly defaultKeyName: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** How long a key counts as existing without asking again. */
const checkedMs = 10_000;

export class VaultKeys implements KeyService {
  readonly defaultKeyName: string;
  readonly #connection: VaultConnection;
  readonly #token: VaultToken;
  /** Only names that Vault has. */
  readonly #checkedUntilMs = new Map<string, number>();

  constructor(options: VaultOptions) {
    this.defaultKeyName = options.defaultKeyName;
    this.#connection = new VaultConnection(options);
    this.#token = new VaultToken({ ...options, connection: this.#connection });
  }

  async wrap(dataKey: Uint8Array, { keyName, context, version }: KeyUse): Promise<string> {
    // If the token allows it, Vault creates a missing key on first use. A client's typo must not do that.
    if (performance.now() >= (this.#checkedUntilMs.get(keyName) ?? 0)) await this.currentVersion(keyName);
    const request = {
      plaintext: Buffer.from(dataKey).toString("base64"),
      ...boundTo(context),
      ...(version && { key_version: Number(version.slice(1)) }),
    };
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
      throw serviceFailure(
        "precondition_failed",
        `cannot use ${keyName}: create a key of type aes256-gcm96, without derivation`,
      );
    }
    this.#checkedUntilMs.set(keyName, performance.now() + checkedMs);
    return `v${version}`;
  }

  fault(): string | undefined {
    return this.#token.refusal;
  }

  close(): void {
    this.#token.close();
    this.#connection.close();
  }

  async #call(verb: string, keyName: string, request?: Fields, refusal = `cannot use ${keyName}`): Promise<Fields> {
    const name = parseKeyName(keyName);
    // Vault has no such names, and would answer as if the path of the engine were wrong.
    if (/[.-]$/.test(name)) throw noSuchKey(name);
    const { status, answer } = await this.#connection.call(`${verb}/${name}`, request);
    const { data, errors } = answer;
    if (status === 200 && isRecord(data)) return data;
    if (!Array.isArray(errors)) throw strangeAnswer(status);
    const reason = errors.join("; ").replaceAll(/\s+/g, " ").slice(0, 200);
    // A wrong path of the engine gives 404 too, but with a reason.
    if (status === 404 && errors.length === 0) throw noSuchKey(keyName);
    if (status === 400) throw serviceFailure("precondition_failed", `${refusal} (${reason})`);
    if (status === 403) {
      this.#token.checkSoon();
      throw serviceFailure(
        "permission_denied",
        `refuses ${verb}/${keyName}: its token has expired, or lacks that right`,
      );
    }
    throw serviceFailure("unavailable", `is unavailable (status ${status}: ${reason}); try again`);
  }
}

function boundTo(context: string): Fields {
  return { associated_data: Buffer.from(context).toString("base64") };
}

function strangeAnswer(status = 200): QuorumError {
  return serviceFailure(
    "unavailable",
    `is unavailable (status ${status}, and not an answer of the transit API); try again`,
  );
}
