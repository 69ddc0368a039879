/** Credentials for the nodes and clients of the cluster under test. */
import { connect, type Login } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";

export interface Access {
  /** The access key for the load, through the SDK and S3. It can use only the buckets of the run. */
  readonly loadKey: KeyPair;
  /** Undefined if the cluster has no TLS. */
  readonly tls: TlsAccess | undefined;
}

interface TlsAccess {
  readonly admin: Login;
  /** Values of `--join`: one for further SuperNodes, one for DataNodes and gateways. */
  readonly superNodeJoin: string;
  readonly nodeJoin: string;
}

/** DataNodes may join until the end of a run, which lasts a day at most. */
const tokenValidMs = 48 * 3_600_000;
const timeoutMs = 20_000;

/**
 * Asks the first SuperNode for keys and tokens, as an operator would.
 * @param options.admin undefined without TLS
 */
export async function grantAccess(options: {
  readonly endpoint: string;
  readonly admin: Login | undefined;
  readonly buckets: readonly string[];
}): Promise<Access> {
  const { endpoint, admin, buckets } = options;
  await using client = await connect({ endpoints: [endpoint], login: admin ?? false, timeoutMs });
  const allow = buckets.map((bucket) => `read,write,delete,list:${bucket}`);
  const { accessKey, secretKey } = await client.keys.create("load", { allow, timeoutMs });
  const loadKey = { accessKey, secretKey };
  if (!admin) return { loadKey, tls: undefined };
  const node = await client.security.createJoinToken({ validMs: tokenValidMs, timeoutMs });
  const superNode = await client.superNodes.createJoinToken({ timeoutMs });
  const tls = { admin, superNodeJoin: `${superNode.token}@${endpoint}`, nodeJoin: `${node.token}@${endpoint}` };
  return { loadKey, tls };
}
