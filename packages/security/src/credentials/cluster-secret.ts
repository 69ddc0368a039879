/**
 * The secret that the machines of a cluster share. The administrator's access key is derived from it, so each machine
 * can create its own join tokens. It also authenticates the machines to each other before the cluster exists.
 */
import { createHmac } from "node:crypto";
import { invalidArgument, type KeyPair, QuorumError, type Random } from "@quorumfs/core";
import { decodeText, DiskKey, readSmallFileSync } from "@quorumfs/platform";

/** Anybody who can reach a machine can test guesses offline, so a human-chosen password would be too weak. */
const charsMin = 32;
const fileBytesMax = 4096;

export class ClusterSecret {
  readonly #text: string;

  /**
   * @param source where the text is from, for messages
   * @throws QuorumError `invalid_argument`
   */
  constructor(text: string, source: string) {
    this.#text = text.trim();
    if (this.#text.length >= charsMin && !this.#text.includes("\n")) return;
    throw invalidArgument(
      `${source} must hold one line of at least ${charsMin} characters; \`quorumfs secret\` makes one`,
    );
  }

  /** The text of a new secret. */
  static generate(random: Random): string {
    return `qfs-secret-${random.bytes(32).toHex()}`;
  }

  /** Whatever is one line as UTF-8 may be a cluster's secret already, even if it is random bytes or looks like UTF-16. */
  static decode(this: void, bytes: Buffer, source: string): string {
    return bytes.toString().trim().includes("\n") ? decodeText(bytes, source) : bytes.toString();
  }

  /** @throws QuorumError `invalid_argument`; `permission_denied` if it is encrypted, and not with this key */
  static read(path: string, diskKey = DiskKey.none): ClusterSecret {
    let text: string;
    try {
      text = ClusterSecret.decode(readSmallFileSync(path, fileBytesMax), path);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new QuorumError({ code: "invalid_argument", message: `cannot read the secret: ${reason}`, cause });
    }
    return new ClusterSecret(diskKey.decrypt(text, path), path);
  }

  /** The access key derived from this secret. Clusters store this key, so the derivation must never change. */
  get key(): KeyPair {
    return {
      accessKey: `QFS${this.sign("access key").slice(0, 17).toUpperCase()}`,
      secretKey: this.sign("secret key").slice(0, 40),
    };
  }

  /** HMAC-SHA-256 of these fields, in hex. The first one names the purpose. */
  sign(...fields: readonly string[]): string {
    return createHmac("sha256", this.#text).update(JSON.stringify(fields)).digest("hex");
  }
}
