/** The AWS SDK's clients for a gateway or for another store. */
import { S3Client } from "@aws-sdk/client-s3";
import { type Credentials, STSClient } from "@aws-sdk/client-sts";
import type { SigningKey } from "@quorumfs/core";

export function awsCredentials({ accessKey, secretKey, sessionToken }: SigningKey) {
  return { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken };
}

export function sessionOf({ Credentials: given }: { Credentials?: Credentials }): SigningKey {
  return { accessKey: given.AccessKeyId, secretKey: given.SecretAccessKey, sessionToken: given.SessionToken };
}

/** @param key without it, requests are not signed */
function settings(endpoint: string, key?: SigningKey) {
  return {
    endpoint,
    region: "us-east-1",
    maxAttempts: 1,
    // Connections that stay open would outlive the test.
    requestHandler: { httpAgent: { keepAlive: false } },
    credentials: awsCredentials(key ?? { accessKey: "", secretKey: "" }),
    ...(!key && { signer: { sign: async (request) => request } }),
  };
}

export const s3At = (url: string, key?: SigningKey) => new S3Client({ ...settings(url, key), forcePathStyle: true });
export const stsAt = (url: string, key?: SigningKey) => new STSClient(settings(url, key));
