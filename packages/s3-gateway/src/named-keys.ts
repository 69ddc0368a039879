/** The key service as operations see it: its failures are S3 errors that keep their reasons. */
import type { AcceptedKeys } from "@quorumfs/client/keys";
import { type ErrorCode, type KeyService, QuorumError } from "@quorumfs/core";
import { S3Error, type S3ErrorCode } from "./s3-error.js";

/** It concerns only the requests that need a key, and says nothing about the health of the gateway. */
export class KeyServiceError extends S3Error {}

/** SDKs retry only the last two. */
const s3CodeOf: Partial<Record<ErrorCode, S3ErrorCode>> = {
  not_found: "KMS.NotFoundException",
  precondition_failed: "KMS.KMSInvalidStateException",
  permission_denied: "AccessDenied",
  unavailable: "ServiceUnavailable",
  resource_exhausted: "SlowDown",
};

export type GatewayKeyService = KeyService & Pick<AcceptedKeys, "renew">;

export function withS3Errors(keys: GatewayKeyService): GatewayKeyService {
  return {
    defaultKeyName: keys.defaultKeyName,
    wrap: (dataKey, use) => keys.wrap(dataKey, use).catch(rethrow),
    unwrap: (wrapped, use) => keys.unwrap(wrapped, use).catch(rethrow),
    currentVersion: (keyName) => keys.currentVersion(keyName).catch(rethrow),
    renew: (envelope, dataKey) => keys.renew(envelope, dataKey).catch(rethrow),
    close: () => keys.close(),
  };
}

function rethrow(cause: unknown): never {
  const { code, message, details } = QuorumError.from(cause);
  // The record of named keys needs room too.
  const s3Code = !details.storageFull && s3CodeOf[code];
  throw s3Code
    ? new KeyServiceError(s3Code, `${message.charAt(0).toUpperCase()}${message.slice(1)}.`, { cause })
    : cause;
}

/** @throws S3Error `NotImplemented`, as MinIO does */
export function requireKeyService({ kms }: { readonly kms?: KeyService | undefined }): KeyService {
  if (kms) return kms;
  throw new S3Error(
    "NotImplemented",
    "This request needs a named key, but the gateway has no key service. Start it with --kms-key-file or --kms-vault.",
  );
}
