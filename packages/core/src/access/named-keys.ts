/** Named keys, which wrap the data keys of objects. A named key has versions, of which one is current. */
import { invalidArgument } from "../errors/invalid-argument.js";

export interface KeyVersion {
  /** The key's name. */
  readonly key: string;
  /** A fingerprint for a key from a file; like `v3` for one in Vault. */
  readonly version: string;
}

export interface KeyUse {
  readonly keyName: string;
  /** Not secret. A data key unwraps only with the context that it was wrapped with. */
  readonly context: string;
  /** For `wrap`. Default: the current one. */
  readonly version?: string;
}

/**
 * Each call has a deadline, and may be repeated. It fails with a QuorumError whose message any client may see:
 * - `invalid_argument`: the name is not valid
 * - `not_found`: no key has the name
 * - `precondition_failed`: the key of that name is not the one that wrapped the data key, or cannot be used
 * - `corrupt`: the wrapped key or its context has been changed
 * - `permission_denied`, `unavailable`, `resource_exhausted`: the service refuses, is down, or is at its rate limit
 */
export interface KeyService {
  /** For SSE-S3, and for requests that name no key. */
  readonly defaultKeyName: string;
  /** @returns `KIND:VERSION:BASE64`, about 110 characters for a data key of 32 bytes */
  wrap(dataKey: Uint8Array, use: KeyUse): Promise<string>;
  unwrap(wrapped: string, use: KeyUse): Promise<Uint8Array>;
  /** The version that `wrap` uses now. */
  currentVersion(keyName: string): Promise<string>;
  /** Why the service refuses this process, for operators. It calls nobody. */
  fault?(): string | undefined;
  /** All that it holds. Absent for Vault, which is not asked to list its keys. */
  versions?(): Promise<readonly KeyVersion[]>;
  close(): void;
}

/** The version of the named key that is needed to unwrap a data key. */
export function keyVersionOf(wrapped: string): string {
  return wrapped.split(":")[1] ?? "";
}

export function keySourceOf(version: string): "file" | "vault" {
  return version.startsWith("v") ? "vault" : "file";
}

export function keyVersionText({ key, version }: KeyVersion): string {
  return `version ${version} of the key ${key}`;
}

/** A name goes into URLs and headers as it is. */
export function isKmsKeyName(text: string): boolean {
  return /^\w[\w.-]{0,127}$/.test(text);
}

/** MinIO takes a key's name with or without this prefix. */
export const kmsKeyPrefix = "arn:aws:kms:";

export function withoutKeyPrefix(keyId: string): string {
  return keyId.startsWith(kmsKeyPrefix) ? keyId.slice(kmsKeyPrefix.length) : keyId;
}

/** Takes a name, also with MinIO's prefix. @throws QuorumError `invalid_argument` */
export function parseKeyName(keyId: string): string {
  const name = withoutKeyPrefix(keyId);
  if (isKmsKeyName(name)) return name;
  throw invalidArgument("the name of a key has 1 to 128 letters, digits, dots, hyphens and underscores");
}

/** SSE-S3, SSE-KMS with the gateways' default key, or SSE-KMS with the key of this name. */
export type BucketEncryption = "AES256" | "aws:kms" | `aws:kms:${string}`;

export function isBucketEncryption(value: unknown): value is BucketEncryption {
  if (typeof value !== "string") return false;
  return value === "AES256" || value === "aws:kms" || isKmsKeyName(keyNameOfDefault(value) ?? "");
}

export function keyNameOfDefault(encryption: string): string | undefined {
  return /^aws:kms:(.*)$/s.exec(encryption)?.[1];
}

export interface NamedEncryption {
  readonly kind: "kms" | "s3";
  /** Default: the default key. */
  readonly key?: string | undefined;
  readonly context?: string | undefined;
}

/** Shows as `(secret)` in JSON. */
interface Hidden {
  reveal(): string;
}

/** A file is read again while the process runs. */
export type SecretSource = { readonly file: string } | { readonly text: Hidden };

export type KmsSettings =
  | {
      readonly kind: "local";
      /** Lines of `NAME:KEY`. */
      readonly keys: SecretSource;
      /** Allows a file that is not private, as the secrets of containers often are not. */
      readonly othersMayRead?: boolean;
      /** Default: the name in the first line, at the start. */
      readonly defaultKeyName?: string | undefined;
    }
  | {
      readonly kind: "vault";
      /** Of the transit engine, such as `https://vault:8200/v1/transit`. */
      readonly url: string;
      readonly token: SecretSource;
      readonly caFile?: string | undefined;
      readonly timeoutMs: number;
      /** How long a call waits for a rate limit. Default: `timeoutMs`. */
      readonly throttledMsMax?: number;
      readonly defaultKeyName: string;
    };
