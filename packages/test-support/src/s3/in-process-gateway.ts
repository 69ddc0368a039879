import { S3Client } from "@aws-sdk/client-s3";
import type { QuorumFs } from "@quorumfs/client";
import { AccessKeys, type SigningKey, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { type S3GatewayConfig, s3GatewayConfig, type S3GatewayOptions, startS3Gateway } from "@quorumfs/s3-gateway";
import { awsCredentials } from "./gateway.js";

/** A gateway in the test's process, with settings of its own. */
export async function startInProcessGateway(
  fs: QuorumFs,
  config: Partial<S3GatewayConfig> = {},
  options: Partial<S3GatewayOptions> = {},
) {
  const credentials = new AccessKeys();
  const closing = new AbortController();
  await new Promise<void>((resolve, reject) => {
    const follow = async () => {
      for await (const keys of fs.keys.watch({ signal: closing.signal, confirms: true })) {
        credentials.install(keys);
        resolve();
      }
    };
    follow().catch(reject);
  });
  const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
  const gateway = await startS3Gateway({ config: s3GatewayConfig(config), fs, credentials, ...ports, ...options });
  const url = `http://${gateway.address}`;
  const clients: S3Client[] = [];
  return {
    url,
    /** The client is closed with the gateway. */
    client(key: SigningKey, { maxAttempts = 1 } = {}): S3Client {
      const where = { endpoint: url, region: "us-east-1", forcePathStyle: true };
      const client = new S3Client({ ...where, credentials: awsCredentials(key), maxAttempts });
      clients.push(client);
      return client;
    },
    async close(): Promise<void> {
      for (const client of clients) client.destroy();
      closing.abort();
      await gateway.close();
    },
  };
}
