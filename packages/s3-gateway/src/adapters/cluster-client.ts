/** The SDK, as each thread of a gateway sets it up. */
import { type ChunkCacheOptions, connect, type ConnectOptions, type QuorumFs } from "@quorumfs/client";
import type { Log, TlsSource } from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { actsFor } from "../auth/acting-for.js";

export interface ClusterSettings {
  readonly endpoints: readonly string[];
  /** Undefined without TLS. */
  readonly clusterId: string | undefined;
  readonly dataDirectory: string;
  readonly socketDirectory: string | undefined;
  /** Whether a DataNode may run in this process. */
  readonly inProcess: boolean;
  readonly pinWrites: boolean;
  readonly chunkCache: ChunkCacheOptions | undefined;
}

interface ClientOptions extends Pick<ConnectOptions, "tracer" | "cacheFile"> {
  readonly certificate: TlsSource | undefined;
  readonly log: Log;
}

export function connectToCluster(
  settings: ClusterSettings,
  { certificate, ...options }: ClientOptions,
): Promise<QuorumFs> {
  const { endpoints, clusterId, dataDirectory, socketDirectory, inProcess, pinWrites, chunkCache } = settings;
  return connect({
    ...options,
    // Ignore the login of the user who started the gateway: it would not permit checking signatures.
    login: false,
    ...(certificate &&
      clusterId !== undefined && {
        network: grpcNetwork({ socketDirectory, inProcess, tls: certificate, log: options.log }),
        login: { endpoints, clusterId, authority: certificate.authority },
      }),
    endpoints,
    actsFor,
    pinWrites,
    writeShards: true,
    hashOnThreads: true,
    readsFirst: true,
    useNamedKeys: false,
    keepEncryption: false,
    chunkCache,
    // The temporary directory may be in memory.
    spillDirectory: dataDirectory,
  });
}
