/**
 * MinIO's command gives the root user a password that everybody knows if none is set. Such a pair, and the sessions and
 * certificates that come from it, work only for callers on loopback.
 */
import { ipAddressIn } from "../policy/ip-range.js";
import { isLoopback } from "../units/address.js";

export const loopbackOnlyText =
  "the default password works only from the server's own loopback address, and through no proxy; " +
  "start the server with MINIO_ROOT_USER and MINIO_ROOT_PASSWORD";

/** @param address as a socket names its peer */
export function isLoopbackAddress(address: string | undefined): boolean {
  return isLoopback(ipAddressIn(address ?? "") ?? "");
}
