import { join } from "node:path";
import type { QuorumFs } from "@quorumfs/client";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { CachedAccessKeys, privateFile } from "@quorumfs/service/access";
import { localAccessKey } from "../local-key.js";
import type { MemberDeps } from "./member.js";

/** What an S3 client needs, under the names of the AWS SDK's configuration. */
export interface ClusterS3 {
  /** `http://127.0.0.1:PORT`. */
  readonly endpoint: string;
  readonly region: string;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
  readonly forcePathStyle: true;
}

export interface LocalGateway {
  readonly s3: ClusterS3;
  close(): Promise<void>;
}

/** An S3 gateway in this process. The caller closes `fs` after it. */
export async function startLocalGateway(
  fs: QuorumFs,
  { dataDir, clock, random, log }: MemberDeps & { readonly dataDir: string },
): Promise<LocalGateway> {
  const ports = { clock, random, log };
  const { accessKey: accessKeyId, secretKey: secretAccessKey } = await localAccessKey(fs);
  const keys = new CachedAccessKeys({
    ...ports,
    watch: (signal) => fs.keys.watch({ signal, confirms: true }),
    file: privateFile(join(dataDir, "access-keys")),
  });
  try {
    await keys.ready;
    const config = s3GatewayConfig({ port: 0 });
    const gateway = await startS3Gateway({ ...ports, config, fs, credentials: keys });
    const credentials = { accessKeyId, secretAccessKey };
    return {
      s3: { endpoint: `http://${gateway.address}`, region: "us-east-1", credentials, forcePathStyle: true },
      close: async () => {
        await gateway.close();
        await keys.close();
      },
    };
  } catch (error) {
    await keys.close();
    throw error;
  }
}
