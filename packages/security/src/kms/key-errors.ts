import { type ErrorCode, keyVersionOf, QuorumError, refused } from "@quorumfs/core";

export function serviceFailure(code: ErrorCode, predicate: string, cause?: unknown): QuorumError {
  return new QuorumError({ code, message: `the key service ${predicate}`, cause });
}

export function noSuchKey(keyName: string): QuorumError {
  return new QuorumError({ code: "not_found", message: `the key service has no key named ${keyName}` });
}

export function differentKey(keyName: string, wrapped: string): QuorumError {
  const source = wrapped.startsWith("vault:") ? "Vault" : "a key file";
  return refused(
    `the object needs version ${keyVersionOf(wrapped)} of the key ${keyName} from ${source}, but a different key ` +
      "has that name here; give all gateways the same keys, including the old versions",
  );
}
