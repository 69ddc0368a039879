/** The encryption that a write asks for, by its headers or by its bucket's default. */
import { type BucketEncryption, jsonFieldsOf, keyNameOfDefault, parseKeyName } from "@quorumfs/core";
import type { RequestHead } from "../http/request-head.js";
import { requireKeyService } from "../named-keys.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { contextHeader, customerKeyOf, encryptionHeader, invalidHeader, keyIdHeader } from "./headers.js";

/** The key that is to wrap an object's data key. */
export type WrappingKey =
  | { readonly kind: "customer"; readonly customerKey: Uint8Array }
  | { readonly kind: "kms" | "s3"; readonly key: string; readonly context?: string | undefined };

/** The context is kept in an attribute, and so is part of every listing. */
const contextLengthMax = 2048;

/**
 * Call this once the bucket is known to exist.
 *
 * @returns `stores` for SSE-S3 where all DataNodes encrypt what they store, so that the object needs no key of its own
 * @throws S3Error `InvalidArgument`, `InvalidRequest`, `NotImplemented`
 */
export function requestedEncryption(call: Call, headers: RequestHead["headers"]): WrappingKey | "stores" | undefined {
  const { [encryptionHeader]: given, [keyIdHeader]: keyId, [contextHeader]: context } = headers;
  if (given !== "aws:kms" && (keyId ?? context) !== undefined) {
    throw invalidHeader(keyId === undefined ? contextHeader : keyIdHeader, `needs ${encryptionHeader}: aws:kms`);
  }
  const customerKey = customerKeyOf(call, headers);
  if (customerKey && given !== undefined) throw invalidHeader(encryptionHeader, "cannot be used with a customer's key");
  if (customerKey) return { kind: "customer", customerKey };
  const ofBucket = defaultOfBucket(call);
  const needsNamedKey = ofBucket !== undefined && ofBucket !== "AES256";
  switch (given ?? (needsNamedKey || (!ofBucket && call.context.encryptsByDefault) ? "aws:kms" : ofBucket)) {
    case undefined:
      return undefined;
    case "AES256":
      return needsNamedKey
        ? { kind: "s3", key: requireKeyService(call.context).defaultKeyName }
        : requireEncryption(call);
    case "aws:kms": {
      const { defaultKeyName } = requireKeyService(call.context);
      return {
        kind: "kms",
        key: keyId === undefined ? (keyNameOfDefault(ofBucket ?? "") ?? defaultKeyName) : parseKeyName(keyId),
        context: context && checkContext(context),
      };
    }
    default:
      throw invalidHeader(encryptionHeader, "must be AES256 or aws:kms");
  }
}

/** From the newer of the cached settings and the cluster view, so that writes continue while the SuperNode is down. */
function defaultOfBucket({ knownBucket: bucket, context }: Call): BucketEncryption | undefined {
  const { revision, settings } = context.settings.peek(bucket);
  return revision >= (bucket?.settingsRevision ?? 0)
    ? settings.encryption
    : (bucket?.encryption ?? settings.encryption);
}

/** Like {@link requestedEncryption}. @returns undefined unless the object gets a data key */
export function requestedKey(call: Call, headers = call.headers): WrappingKey | undefined {
  const encryption = requestedEncryption(call, headers);
  return encryption === "stores" ? undefined : encryption;
}

/** How SSE-S3 is provided. @throws S3Error `InvalidRequest` if it is not */
export function requireEncryption({ fs, context: { kms } }: Call): WrappingKey | "stores" {
  if (fs.buckets.areEncrypted()) return "stores";
  if (kms) return { kind: "s3", key: kms.defaultKeyName };
  throw new S3Error(
    "InvalidRequest",
    "Server-side encryption needs all DataNodes to encrypt their data. Start each with --encrypt-with KEYFILE, " +
      "or a local cluster with npm start -- --encrypt. Or give the gateways named keys with --kms-key-file.",
  );
}

function checkContext(base64: string): string {
  const json = Buffer.from(base64, "base64").toString();
  const values = Object.values(jsonFieldsOf(json));
  const isObject = (values.length > 0 ? /^\s*\{/ : /^\s*\{\s*\}\s*$/).test(json);
  const fits = base64.length <= contextLengthMax && /^[\w+/=-]+$/.test(base64);
  if (fits && isObject && values.every((value) => typeof value === "string")) return base64;
  throw invalidHeader(
    contextHeader,
    `must be a JSON object of strings, in up to ${contextLengthMax} characters of base64`,
  );
}
