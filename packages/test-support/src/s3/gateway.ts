/** A gateway process in a cluster with TLS, and the AWS SDK's clients for it or for another store. */
import { join } from "node:path";
import { S3Client } from "@aws-sdk/client-s3";
import { type Credentials, STSClient } from "@aws-sdk/client-sts";
import type { SigningKey } from "@quorumfs/core";
import { binaryScript } from "@quorumfs/local-cluster";
import { Program } from "../processes/program.js";

export function urlOf({ stdout }: Program): string {
  return `http://${/^ready (\S+)$/m.exec(stdout)?.[1]}`;
}

/** A second gateway with the same directory finds what the first one has kept. */
export async function startGateway(directory: string, joinToken: string): Promise<Program> {
  const gateway = new Program(binaryScript("s3"), [
    ...["--join", joinToken, "--port", "0", "--metrics-port", "off"],
    ...["--data-dir", join(directory, "gateway"), "--log-dir", join(directory, "logs")],
  ]);
  await gateway.said(/^ready /m);
  return gateway;
}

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
