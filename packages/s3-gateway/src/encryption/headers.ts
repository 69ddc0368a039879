/** The headers of server-side encryption, and the customer's key in them. */
import { hash } from "node:crypto";
import type { FileInfo } from "@quorumfs/client";
import { envelopeOf, s3EncryptionAttribute } from "@quorumfs/core";
import { objectKeyBytes } from "@quorumfs/platform";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";

export const encryptionHeader = "x-amz-server-side-encryption";
export const keyIdHeader = `${encryptionHeader}-aws-kms-key-id`;
export const contextHeader = `${encryptionHeader}-context`;
export const customerHeaders = customerHeadersOf(encryptionHeader);
export const sourceCustomerHeaders = customerHeadersOf("x-amz-copy-source-server-side-encryption");

function customerHeadersOf(prefix: string): Readonly<Record<"algorithm" | "key" | "md5", string>> {
  return {
    algorithm: `${prefix}-customer-algorithm`,
    key: `${prefix}-customer-key`,
    md5: `${prefix}-customer-key-md5`,
  };
}

/** No message repeats a value, which might be the key. @throws S3Error `InvalidRequest`, `InvalidArgument` */
export function customerKeyOf(call: Call, headers = call.headers, names = customerHeaders): Uint8Array | undefined {
  const { [names.algorithm]: algorithm, [names.key]: text, [names.md5]: md5 } = headers;
  if ((algorithm ?? text ?? md5) === undefined) return undefined;
  if (!call.access.origin.isEncrypted) {
    throw new S3Error(
      "InvalidRequest",
      "A customer's key must be sent over HTTPS. If a proxy ends TLS, name it in --trusted-proxy, and have it send X-Forwarded-Proto.",
    );
  }
  if (algorithm !== "AES256") throw invalidHeader(names.algorithm, "must be AES256");
  const key = Buffer.from(text ?? "", "base64");
  if (key.length !== objectKeyBytes) throw invalidHeader(names.key, `must be ${objectKeyBytes} bytes in base64`);
  if (md5 !== hash("md5", key, "base64")) throw invalidHeader(names.md5, "must be the MD5 of the key, in base64");
  return key;
}

export function invalidHeader(name: string, problem: string): S3Error {
  return new S3Error("InvalidArgument", `The header ${name} ${problem}.`, { elements: { ArgumentName: name } });
}

/** Tells how an object or an upload is encrypted. */
export function encryptionHeaders(
  call: Call,
  object: Pick<FileInfo, "attributes">,
  headers: RequestHead["headers"] = call.headers,
): AnswerHeaders | undefined {
  const envelope = envelopeOf(object);
  switch (envelope?.kind) {
    case "customer":
      return { [customerHeaders.algorithm]: "AES256", [customerHeaders.md5]: headers[customerHeaders.md5] };
    case "kms":
      return { [encryptionHeader]: "aws:kms", [keyIdHeader]: envelope.key, [contextHeader]: envelope.context };
    case "s3":
      return { [encryptionHeader]: "AES256" };
    case undefined:
      // An object in encrypted stores no longer counts as encrypted once a DataNode without encryption has joined.
      return s3EncryptionAttribute in object.attributes && call.fs.buckets.areEncrypted()
        ? { [encryptionHeader]: "AES256" }
        : undefined;
  }
}
