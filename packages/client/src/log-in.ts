import { type Clock, type KeyPair, parseEndpoint, silentLog } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { type Login, proveAuthority } from "@quorumfs/security";
import { holdProcess } from "./adapters/hold-process.js";

/**
 * Makes a login from an access key. Nothing else has to be known of the cluster: the server proves that it knows the key, too,
 * before anything is believed.
 *
 * @param endpoint `host:port` of a SuperNode
 * @throws QuorumError `unavailable`; `permission_denied`: the key is wrong, or the server is not of its cluster
 */
export async function logIn(
  endpoint: string,
  key: KeyPair,
  { clock = systemClock() }: { readonly clock?: Clock } = {},
): Promise<Login> {
  const address = parseEndpoint(endpoint);
  const networkFor = (tls: NonNullable<Parameters<typeof grpcNetwork>[0]["tls"]>) =>
    grpcNetwork({ log: silentLog, tls });
  const proved = await proveAuthority({ address, pair: key, wallMs: clock.wallMs(), networkFor }).finally(
    holdProcess(),
  );
  return { endpoints: [address], ...proved, key };
}
