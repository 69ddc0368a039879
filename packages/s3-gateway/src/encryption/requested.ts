/** The encryption that a write asks for, by its headers or by its bucket's default. */
import { type BucketEncryption, encryptionFor, jsonFieldsOf, type NamedEncryption, parseKeyName } from "@quorumfs/core";
import type { RequestHead } from "../http/request-head.js";
import { requireKeyService } from "../named-keys.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { contextHeader, customerKeyOf, encryptionHeader, invalidHeader, keyIdHeader } from "./headers.js";

/** The key that is to wrap an object's data key. */
export type WrappingKey = { readonly kind: "customer"; readonly customerKey: Uint8Array } | NamedKey;

type NamedKey = NamedEncryption & { readonly key: string };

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
  if (given === undefined) return decided(call, defaultOfBucket(call));
  if (given === "AES256") return decided(call, defaultOfBucket(call), { kind: "s3" });
  if (given !== "aws:kms") throw invalidHeader(encryptionHeader, "must be AES256 or aws:kms");
  requireKeyService(call.context);
  const key = keyId === undefined ? undefined : parseKeyName(keyId);
  return decided(call, defaultOfBucket(call), { kind: "kms", key, context: context && checkContext(context) });
}

/** As in S3, a write takes nothing over from the object that it replaces. */
function decided(
  { fs: { buckets }, context }: Call,
  encryption: BucketEncryption | undefined,
  requested?: NamedEncryption,
): NamedKey | "stores" | undefined {
  const encryptsByDefault = context.encryptsByDefault || buckets.autoEncryption().isOn;
  const areDisksEncrypted = buckets.areEncrypted();
  const wanted = encryptionFor({ encryption, areDisksEncrypted, encryptsByDefault }, requested);
  if (!wanted) return (requested ?? encryption) && "stores";
  if (wanted.kind === "s3" && !context.kms && !areDisksEncrypted) {
    throw new S3Error(
      "InvalidRequest",
      "Server-side encryption needs all DataNodes to encrypt their data. Start each with --encrypt-with KEYFILE, " +
        "or a local cluster with npm start -- --encrypt. Or give the gateways named keys with --kms-key-file.",
    );
  }
  const { defaultKeyName } = requireKeyService(context);
  return { ...wanted, key: wanted.key ?? defaultKeyName };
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

/** Refuses a bucket's default with which every write would fail. @throws S3Error */
export async function requireUsable(encryption: BucketEncryption, call: Call): Promise<void> {
  const wrapping = decided(call, encryption);
  if (typeof wrapping === "object") await requireKeyService(call.context).currentVersion(wrapping.key);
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
