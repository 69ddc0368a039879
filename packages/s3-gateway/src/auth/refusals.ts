/** Errors for rejected signatures. They use S3's exact wording, because some clients match on it. */
import { S3Error } from "../s3-error.js";

/** Unknown, disabled and expired keys all get this error, so that nobody can find out which keys exist. */
export function unknownAccessKey(accessKey: string): S3Error {
  return new S3Error("InvalidAccessKeyId", "The AWS Access Key Id you provided does not exist in our records.", {
    elements: { AWSAccessKeyId: accessKey },
  });
}

/** Only for a caller that has proved the key's secret. */
export function disabledAccessKey(accessKey: string): S3Error {
  const message = "This access key is disabled; an operator can turn it on again with quorumfs key enable.";
  return new S3Error("InvalidAccessKeyId", message, { elements: { AWSAccessKeyId: accessKey } });
}

/** @param stringToSign helps users debug their client; contains no secret */
export function wrongSignature(accessKey: string, stringToSign: string): S3Error {
  return new S3Error(
    "SignatureDoesNotMatch",
    "The request signature we calculated does not match the signature you provided. Check your key and signing method.",
    { elements: { AWSAccessKeyId: accessKey, StringToSign: stringToSign } },
  );
}

export function missingDate(): S3Error {
  return new S3Error("AccessDenied", "AWS authentication requires a valid Date or x-amz-date header");
}

export function expired(expiresAt: string, serverTime: string): S3Error {
  return new S3Error("AccessDenied", "Request has expired", {
    elements: { Expires: expiresAt, ServerTime: serverTime },
  });
}
