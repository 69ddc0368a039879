/** S3-style pairs of access key and secret, and the names that users give them. */
import { invalidArgument } from "../errors/invalid-argument.js";
import type { Random } from "../ports/random.js";
import { type AccessRule, everyBucket, formatAccessRule } from "./access-rule.js";

/** The key name whose rules apply to requests without a key. */
export const anonymousName = "anonymous";

/** Among the records of applied files, the name of the one with the keys that `apply` has disabled. No file can have it. */
export const endedKeysRecord = "";

/** The groups of a key, and the policies of a key or a group. Every request is compared with all of their statements. */
export const attachedNamesMax = 100;
/** The keys are listed in one message, which is limited to 4 MiB, and so are the documents. This is 15,000 users. */
export const accessBytesMax = 3 * 1024 * 1024;

const namePattern = /^[A-Za-z0-9][A-Za-z0-9._@+-]{0,63}$/;
// Other stores issue keys of 3 to 32 characters. `=` and `,` delimit the key in a signature, so MinIO excludes them too.
const accessKeyPattern = /^(?!.*[=,])[!-~]{3,128}$/;
const secretKeyPattern = /^[^\p{Cc}\p{Cs}]{8,512}$/u;

const accessKeyPrefix = "QFS";
const accessKeyLength = 20;
const accessKeyLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const secretKeyLength = 40;
// No + or /: they must be escaped in URLs, and a double click stops selecting at them.
const secretKeyLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

export interface KeyPair {
  readonly accessKey: string;
  readonly secretKey: string;
}

/** A pair, which may be that of a session. */
export interface SigningKey extends KeyPair {
  readonly sessionToken?: string | undefined;
}

/** Names a revocation that is about sessions instead of a key. Key names have no colon. */
export function sessionRevocationName(target: { session: string } | { role: string; person: string }): string {
  return "session" in target ? `session:${target.session}` : `person:${target.role}/${target.person}`;
}

/** Undefined unless it revokes the sessions of a person. */
export function roleOfRevocation(name: string): string | undefined {
  return /^person:([^/]*)/.exec(name)?.[1];
}

export function isSessionRevocation(name: string): boolean {
  return /^(session:ASIA[A-Z2-7]{16}|person:[A-Za-z0-9._@+-]{1,64}\/\P{Cc}{1,255})$/u.test(name);
}

export function newKeyPair(random: Random): KeyPair {
  return {
    accessKey: accessKeyPrefix + randomText(random, accessKeyLetters, accessKeyLength - accessKeyPrefix.length),
    secretKey: randomText(random, secretKeyLetters, secretKeyLength),
  };
}

/**
 * Uses two random bytes per letter. With one, the first letters would be favoured unless the alphabet's size divides
 * 256.
 */
function randomText(random: Random, letters: string, length: number): string {
  const bytes = random.bytes(2 * length);
  const letter = (index: number): string =>
    letters.charAt(((bytes[2 * index] ?? 0) * 256 + (bytes[2 * index + 1] ?? 0)) % letters.length);
  return Array.from({ length }, (_, index) => letter(index)).join("");
}

export function isKeyName(name: string): boolean {
  return namePattern.test(name);
}

/**
 * A valid name in place of one of MinIO's.
 *
 * @param hash of that name, in hexadecimal, so that two names never get the same
 */
export function standInName(name: string, hash: string): string {
  const readable = name
    .replaceAll(/[^\w.@-]+/g, "-")
    .replace(/^[\W_]+/, "")
    .slice(0, 50);
  return `${readable || "minio"}-${hash.slice(0, 8)}`;
}

/** Whether a key has this name only because its access key is no valid one. Policies then know it by the access key. */
export function isStandIn({ name, accessKey }: { readonly name: string; readonly accessKey: string }): boolean {
  return !isKeyName(accessKey) && name === standInName(accessKey, name.slice(-8));
}

/** @throws QuorumError `invalid_argument` */
export function checkKeyName(name: string, kind = "key"): string {
  if (namePattern.test(name)) return name;
  throw invalidArgument(
    `${kind} name ${JSON.stringify(name.slice(0, 80))} is not valid; use 1 to 64 letters, digits and . _ @ + -, ` +
      "with a letter or digit first",
  );
}

/**
 * Validates an imported pair. The error never contains the secret.
 *
 * @throws QuorumError `invalid_argument`
 */
export function checkKeyPair({ accessKey, secretKey }: KeyPair): KeyPair {
  if (!accessKeyPattern.test(accessKey)) {
    throw invalidArgument(
      `access key ${JSON.stringify(accessKey.slice(0, 80))} is not valid; it has 3 to 128 ASCII characters, without spaces, commas and =`,
    );
  }
  if (!secretKeyPattern.test(secretKey)) {
    throw invalidArgument("the secret key is not valid; it has 8 to 512 characters, and no control characters");
  }
  return { accessKey, secretKey };
}

/**
 * Anonymous callers may at most read and list, and only in named buckets, so that a new bucket is never public by
 * default.
 *
 * @throws QuorumError `invalid_argument`
 */
export function checkAnonymousRules(rules: readonly AccessRule[]): void {
  for (const rule of rules) {
    const text = formatAccessRule(rule);
    if (rule.rights.some((right) => right !== "read" && right !== "list")) {
      throw invalidArgument(
        `${anonymousName} can only be allowed to read and list, since anybody can use it; ${text} allows more`,
      );
    }
    if (rule.bucket === everyBucket) {
      throw invalidArgument(`${text} would make every bucket public, also later ones; name the buckets that are`);
    }
  }
}

/** Nothing marks such a pair, and its key can have any name. But unlike a random one, it is hexadecimal. */
export function isOfClusterSecret({ accessKey, secretKey }: KeyPair): boolean {
  return isAccessKeyOfClusterSecret(accessKey) && /^[\da-f]{40}$/.test(secretKey);
}

export function isAccessKeyOfClusterSecret(accessKey: string): boolean {
  return /^QFS[\dA-F]{17}$/.test(accessKey);
}

/** For whoever has just given a user a new secret. */
export function lastingAccountsText(user: string, accounts: readonly string[]): string {
  return (
    `The service accounts of ${user} keep working: ${accounts.join(", ")}. If the old secret has leaked, a thief may ` +
    `have made one. To end them all, run \`quorumfs key revoke ${user}\`, and then \`quorumfs key rotate ${user}\`.`
  );
}
