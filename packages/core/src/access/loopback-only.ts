/**
 * MinIO's command gives the root user a password that everybody knows if none is set. Such a pair, and the sessions and
 * certificates that come from it, work only for callers on loopback, whichever key has it.
 */
import { ipAddressIn } from "../policy/ip-range.js";
import { isLoopback } from "../units/address.js";
import type { KeyPair } from "./access-key.js";

export const minioDefaultPair: KeyPair = { accessKey: "minioadmin", secretKey: "minioadmin" };

export function isMinioDefaultPair({ accessKey, secretKey }: KeyPair): boolean {
  return accessKey === minioDefaultPair.accessKey && secretKey === minioDefaultPair.secretKey;
}

export const loopbackOnlyText =
  "the default password works only from the server's own loopback address, and through no proxy; " +
  "use another key, or start the server with MINIO_ROOT_USER and MINIO_ROOT_PASSWORD";

/** @param address as a socket names its peer */
export function isLoopbackAddress(address: string | undefined): boolean {
  return isLoopback(ipAddressIn(address ?? "") ?? "");
}
