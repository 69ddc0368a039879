/**
 * Named keys that this process holds, from lines of `NAME:KEY`. The first line of a name is its preferred version.
 *
 * A version is identified by a fingerprint, not a number, so that two machines cannot mean different keys by it. Each
 * wrap derives a key of its own with HKDF, since random nonces would limit a named key to 2^32 objects.
 */
import { createHmac, hkdfSync } from "node:crypto";
import { invalidArgument, isKmsKeyName, type KeyService, QuorumError, type Random } from "@quorumfs/core";
import { decryptGcm, encryptGcm, parseKeyText } from "@quorumfs/platform";
import { differentKey, noSuchKey } from "./key-errors.js";

export interface LocalKey {
  readonly name: string;
  readonly version: string;
  readonly secret: Uint8Array;
}

const saltBytes = 24;
/** Each derived key encrypts one message. */
const nonce = Buffer.alloc(12);

/** @throws QuorumError `invalid_argument`, which never quotes the text */
export function parseLocalKeys(text: string, source: string): readonly [LocalKey, ...LocalKey[]] {
  const [first, ...others] = text.split("\n").flatMap((line, index) => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [, name = "", encoded = ""] = /^([^:]*):(.*)$/.exec(line.trim()) ?? [];
    const secret = parseKeyText(encoded);
    if (!secret || !isKmsKeyName(name)) {
      throw invalidArgument(
        `line ${index + 1} of ${source} must be NAME:KEY, with only letters, digits and _.- in NAME, and a KEY from: openssl rand -base64 32`,
      );
    }
    return {
      name,
      secret,
      version: createHmac("sha256", secret).update("quorumfs-kms-version").digest("hex").slice(0, 12),
    };
  });
  if (!first) throw invalidArgument(`${source} has no line with NAME:KEY`);
  return [first, ...others];
}

export function localKeys(options: {
  readonly keys: () => Promise<readonly LocalKey[]>;
  readonly defaultKeyName: string;
  readonly random: Random;
}): KeyService {
  const versionsOf = async (keyName: string): Promise<readonly [LocalKey, ...LocalKey[]]> => {
    const [current, ...others] = (await options.keys()).filter(({ name }) => name === keyName);
    if (!current) throw noSuchKey(keyName);
    return [current, ...others];
  };
  return {
    defaultKeyName: options.defaultKeyName,
    async wrap(dataKey, { keyName, context, version }) {
      const key = (await versionsOf(keyName)).find((one) => version === undefined || one.version === version);
      if (!key) throw differentKey(keyName, `local:${version}`);
      const salt = options.random.bytes(saltBytes);
      const encrypted = encryptGcm(dataKey, { key: derive(key, salt), nonce, context: Buffer.from(context) });
      const sealed = Buffer.concat([salt, ...encrypted]);
      return `local:${key.version}:${sealed.toString("base64")}`;
    },
    async unwrap(wrapped, { keyName, context }) {
      const key = (await versionsOf(keyName)).find(({ version }) => wrapped.startsWith(`local:${version}:`));
      if (!key) throw differentKey(keyName, wrapped);
      const sealed = Buffer.from(wrapped.slice(wrapped.lastIndexOf(":") + 1), "base64");
      const [salt, encrypted] = [sealed.subarray(0, saltBytes), sealed.subarray(saltBytes)];
      const dataKey = decryptGcm(encrypted, { key: derive(key, salt), nonce, context: Buffer.from(context) });
      if (dataKey) return dataKey;
      throw new QuorumError({ code: "corrupt", message: "the wrapped data key of the object is damaged" });
    },
    currentVersion: async (keyName) => (await versionsOf(keyName))[0].version,
    versions: async () => (await options.keys()).map(({ name, version }) => ({ key: name, version })),
    close: () => undefined,
  };
}

function derive({ secret }: LocalKey, salt: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, salt, "quorumfs-kms-wrap", 32));
}
