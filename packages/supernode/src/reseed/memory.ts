import { type Channel, type Network, QuorumError } from "@quorumfs/core";
import { type Cluster, type GetMemoryResponse, MaintenanceServiceService, type RememberedKeys } from "@quorumfs/proto";

/** What one DataNode remembers of its cluster. */
export interface NodeMemory {
  readonly address: string;
  readonly node: number;
  readonly storeId: Uint8Array;
  readonly incarnation: number;
  readonly cluster: Cluster;
  readonly keys?: RememberedKeys | undefined;
}

/** A DataNode that is up answers well within this time. */
const timeoutMs = 5000;

/**
 * Asks DataNodes what they remember.
 *
 * @throws QuorumError `unavailable` if one of them does not answer: the operator named it, and expects it to count
 */
export async function fetchMemories(
  network: Network,
  addresses: readonly string[],
  { version, hasTls }: { readonly version: string; readonly hasTls: boolean },
): Promise<readonly NodeMemory[]> {
  const server = hasTls ? ({ role: "datanode" } as const) : undefined;
  const options = { purpose: "control", identity: new Map([["quorumfs-version", version]]), server } as const;
  return Promise.all([...new Set(addresses)].map((address) => fetchMemory(network.connect({ ...options, address }))));
}

async function fetchMemory(channel: Channel): Promise<NodeMemory> {
  const { address } = channel;
  try {
    return memoryOf(
      address,
      await channel.unary(MaintenanceServiceService.getMemory, { withKeys: true }, { timeoutMs }),
    );
  } catch (cause) {
    const { message } = QuorumError.from(cause);
    throw new QuorumError({
      code: "unavailable",
      message: `the DataNode at ${address} cannot be asked what it knows (${message}); start it, or remove it from --reseed-from`,
      cause,
    });
  } finally {
    channel.close();
  }
}

function memoryOf(
  address: string,
  { clusterId, nodeId, storeId, incarnation, cluster, keys }: GetMemoryResponse,
): NodeMemory {
  if (!cluster || clusterId === "" || cluster.clusterId !== clusterId || nodeId === 0) {
    throw new QuorumError({ code: "corrupt", message: "it has never joined a cluster" });
  }
  return { address, node: nodeId, storeId, incarnation, cluster, keys };
}
