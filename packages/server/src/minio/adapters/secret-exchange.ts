/**
 * Passes the cluster secret between machines that share only MinIO's root user.
 *
 * Deriving the secret from the password would be simpler. But a new password would then split the cluster, and a weak
 * one would stay its key for good. So the secret is random, and the password only admits a machine that asks for it.
 *
 * The request has a one-time X25519 key and a proof of the password. The answer is encrypted with a key that depends on
 * both, so a recording never reveals the secret, even if the password becomes known. A request without a valid proof
 * gets nothing that guesses could be tested against.
 */
import {
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  type KeyObject,
  scryptSync,
  timingSafeEqual,
} from "node:crypto";
import { invalidArgument, isLoopback, isRecord, type Log, pause } from "@quorumfs/core";
import { decryptGcm, encryptGcm, systemClock, systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import {
  healthRoute,
  type HttpHandler,
  isDirectFromLoopback,
  Query,
  sendJson,
  serveHttp,
} from "@quorumfs/service/http";
import type { DataDirectory } from "../../adapters/data-directory.js";
import { fetchText } from "../../adapters/handshake.js";
import { addressAt, type Peer, portOffsets, type ServerConfig } from "../../config.js";
import type { RootUser } from "../root-user.js";
import { type SecretAnswer, secretSource } from "../secret-source.js";

const path = "/peer/secret";
const retryMs = 500;
const remindEveryMs = 30_000;
/** Each key encrypts one message. */
const nonce = Buffer.alloc(12);

const refusals = new Map([
  ["password", "has another MINIO_ROOT_USER or MINIO_ROOT_PASSWORD"],
  ["default", "was started without MINIO_ROOT_USER and MINIO_ROOT_PASSWORD; set them on all machines"],
  ["outdated", "finds this root user disabled, or its password replaced"],
  ["unavailable", "cannot check the root user without a majority of the SuperNodes"],
]);

export interface SecretExchangeOptions {
  readonly config: Pick<ServerConfig, "self" | "peers" | "listen">;
  readonly directory: Pick<DataDirectory, "storedSecret" | "storeSecret">;
  readonly log: Log;
}

export class SecretExchange {
  readonly #root: RootUser;
  readonly #options: SecretExchangeOptions;
  #passwordKey: Buffer | undefined;

  constructor(root: RootUser, options: SecretExchangeOptions) {
    this.#root = root;
    this.#options = options;
  }

  /**
   * Resolves once the secret is stored. Until then, it tells the peers that this machine has none.
   *
   * @throws QuorumError `invalid_argument` if only the default password would tell other machines from strangers
   */
  async obtain(): Promise<void> {
    const { config, directory, log } = this.#options;
    const { self, peers, listen } = config;
    if (this.#root.isDefault && !peers.every(({ host }) => isLoopback(host))) {
      throw invalidArgument(
        "the default password admits no other machine; set the same MINIO_ROOT_USER and MINIO_ROOT_PASSWORD on all",
      );
    }
    const clock = systemClock();
    let [waitingFor, loggedAtMs] = ["the cluster secret", -Infinity];
    await using _http = await serveHttp({
      host: listen,
      port: self.port + portOffsets.server,
      names: isLoopback(listen) ? [self.host] : [],
      routes: {
        "/healthz": healthRoute(() => "serving"),
        "/readyz": (_request, response) => sendJson(response, { status: "waiting", waitingFor }, 503),
        ...this.routes(() => Promise.resolve(true)),
      },
      log,
    });
    const addresses = peers.map((peer) => addressAt(peer));
    for (; ; await pause(clock, retryMs)) {
      const answers = await Promise.all(peers.filter((peer) => peer !== self).map((peer) => this.ask(peer)));
      const source = secretSource(addressAt(self), addresses, answers);
      if (source.kind === "new") return await directory.storeSecret(ClusterSecret.generate(systemRandom()));
      if (source.kind === "peer") {
        await directory.storeSecret(source.secret);
        return log.info("server.secret-received", { from: source.address });
      }
      if (source.obstacle === waitingFor && clock.nowMs() - loggedAtMs < remindEveryMs) continue;
      [waitingFor, loggedAtMs] = [source.obstacle, clock.nowMs()];
      log.info("server.waiting", { for: waitingFor });
    }
  }

  /** @param admits whether the cluster still accepts this machine's root user; rejects if that is unknown */
  routes(admits: (root: RootUser) => Promise<boolean>): Readonly<Record<string, HttpHandler>> {
    const { config, directory, log } = this.#options;
    const route: HttpHandler = async (request, response, url) => {
      const query = new Query(url);
      const [theirKey, proof] = [query.required("key"), Buffer.from(query.required("proof"), "base64url")];
      // With the address, one machine that has two names cannot answer for both.
      const expected = this.#sign("request", addressAt(config.self), theirKey);
      if (proof.length !== expected.length || !timingSafeEqual(proof, expected)) {
        return sendJson(response, { refused: "password" });
      }
      if (this.#root.isDefault && !isDirectFromLoopback(request)) return sendJson(response, { refused: "default" });
      const isAdmitted = await admits(this.#root).catch(() => undefined);
      if (!isAdmitted) return sendJson(response, { refused: isAdmitted === false ? "outdated" : "unavailable" });
      const secret = (await directory.storedSecret.read())?.trim() ?? "";
      const { key, privateKey } = oneTimeKey();
      const encrypted = encryptGcm(Buffer.from(secret), { key: this.#answerKey(privateKey, theirKey), nonce });
      const sealed = Buffer.concat(encrypted).toString("base64url");
      if (secret !== "") {
        const reason = "it knows the password of the root user";
        log.info("server.secret-shared", { with: request.socket.remoteAddress ?? "", reason });
      }
      sendJson(response, { key, sealed });
    };
    return { [path]: route };
  }

  /** Never rejects. */
  async ask(peer: Peer): Promise<SecretAnswer> {
    const [address, server] = [addressAt(peer), addressAt(peer, "server")];
    const { key, privateKey } = oneTimeKey();
    const proof = this.#sign("request", address, key).toString("base64url");
    try {
      const answer: unknown = JSON.parse(await fetchText(`http://${server}${path}?key=${key}&proof=${proof}`));
      const field = (name: string) => (isRecord(answer) && typeof answer[name] === "string" ? answer[name] : "");
      const failure = refusals.get(field("refused"));
      if (failure) return { address, failure };
      const sealed = Buffer.from(field("sealed"), "base64url");
      const secret = decryptGcm(sealed, { key: this.#answerKey(privateKey, field("key")), nonce });
      if (!secret) throw new Error("the answer is not genuine");
      return { address, secret: secret.toString() };
    } catch {
      return { address, failure: `does not answer at ${server}, or has a --secret-file` };
    }
  }

  #answerKey(privateKey: KeyObject, theirKey: string): Buffer {
    const publicKey = createPublicKey({ key: { kty: "OKP", crv: "X25519", x: theirKey }, format: "jwk" });
    return this.#sign("answer", diffieHellman({ privateKey, publicKey }).toString("hex"));
  }

  /** The key is slow to derive, because a recorded request allows guesses at the password, as one of S3 does. */
  #sign(...fields: readonly string[]): Buffer {
    this.#passwordKey ??= scryptSync(this.#root.secretKey.reveal(), `quorumfs peers ${this.#root.accessKey}`, 32);
    return createHmac("sha256", this.#passwordKey).update(JSON.stringify(fields)).digest();
  }
}

function oneTimeKey(): { readonly key: string; readonly privateKey: KeyObject } {
  const { publicKey, privateKey } = generateKeyPairSync("x25519");
  // The raw key is at the end of its DER form.
  const key = publicKey.export({ type: "spki", format: "der" }).subarray(-32).toString("base64url");
  return { key, privateKey };
}
