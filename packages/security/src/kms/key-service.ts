/** Named keys, which wrap the data keys of objects. A named key has versions, of which one is current. */
import { invalidArgument, QuorumError } from "@quorumfs/core";

export interface KeyUse {
  readonly keyName: string;
  /** Not secret. A data key unwraps only with the context that it was wrapped with. */
  readonly context: string;
}

/**
 * Each call has a deadline, and may be repeated. It fails with a QuorumError whose message any client may see:
 * - `invalid_argument`: the name is not valid
 * - `not_found`: no key has the name
 * - `precondition_failed`: the key of that name is not the one that wrapped the data key, or cannot be used
 * - `corrupt`: the wrapped key or its context has been changed
 * - `permission_denied`, `unavailable`: the service refuses, or is down
 */
export interface KeyService {
  /** For SSE-S3, and for requests that name no key. */
  readonly defaultKeyName: string;
  /** @returns `KIND:VERSION:BASE64`, about 110 characters for a data key of 32 bytes */
  wrap(dataKey: Uint8Array, use: KeyUse): Promise<string>;
  unwrap(wrapped: string, use: KeyUse): Promise<Uint8Array>;
  /** The version that `wrap` uses now. */
  currentVersion(keyName: string): Promise<string>;
  close(): void;
}

/** The version of the named key that is needed to unwrap a data key. */
export function keyVersionOf(wrapped: string): string {
  return wrapped.split(":")[1] ?? "";
}

/** A name goes into URLs and headers as it is. */
export function isKeyName(text: string): boolean {
  return /^\w[\w.-]{0,127}$/.test(text);
}

/** Takes a name, also with MinIO's prefix `arn:aws:kms:`. @throws QuorumError `invalid_argument` */
export function parseKeyName(keyId: string): string {
  const name = keyId.replace(/^arn:aws:kms:/, "");
  if (isKeyName(name)) return name;
  throw invalidArgument("the name of a key has 1 to 128 letters, digits, dots, hyphens and underscores");
}

export function noSuchKey(keyName: string): QuorumError {
  return new QuorumError({ code: "not_found", message: `the key service has no key named ${keyName}` });
}

export function differentKey(keyName: string, wrapped: string): QuorumError {
  const source = wrapped.startsWith("vault:") ? "Vault" : "a key file";
  return new QuorumError({
    code: "precondition_failed",
    message:
      `the object needs version ${keyVersionOf(wrapped)} of the key ${keyName} from ${source}, but a different key ` +
      "has that name here; give all gateways the same keys, including the old versions",
  });
}
