import { type Clock, parseEndpoint, type SigningKey, silentLog } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { type Login, proveAuthority } from "@quorumfs/security";
import { holdProcess } from "./adapters/hold-process.js";

/**
 * Creates a login from an access key, or from a session with its token. No CA certificate is needed: the server is trusted only after it proves that it
 * knows the key too.
 *
 * @param endpoint `host:port` of a SuperNode
 * @throws QuorumError `unavailable`; `permission_denied` if the key is wrong or the server is in another cluster
 */
export async function logIn(
  endpoint: string,
  key: SigningKey,
  { clock = systemClock() }: { readonly clock?: Clock } = {},
): Promise<Login> {
  const address = parseEndpoint(endpoint);
  const networkFor = (tls: NonNullable<Parameters<typeof grpcNetwork>[0]["tls"]>) =>
    grpcNetwork({ log: silentLog, tls });
  // `holdProcess()` keeps the process alive from now on, and returns the function that releases it.
  const verifiedAuthority = await proveAuthority({ address, pair: key, wallMs: clock.wallMs(), networkFor }).finally(
    holdProcess(),
  );
  return { endpoints: [address], ...verifiedAuthority, key };
}
