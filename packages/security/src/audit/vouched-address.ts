/**
 * The console calls the cluster with its user's key, and so looks like any client. To have the browser's address in the
 * audit log, it signs that address with the certificate of its SuperNode. The voucher grants no right.
 */
import { Buffer } from "node:buffer";
import { sign, verify, X509Certificate } from "node:crypto";
import type { CallContext, OwnCertificate } from "@quorumfs/core";
import { checkCaller } from "@quorumfs/platform";

export const addressVoucherHeader = "quorumfs-address-voucher";

/** @returns the value of {@link addressVoucherHeader} */
export function vouchForAddress(address: string, own: OwnCertificate): string {
  const parts = [
    Buffer.from(address),
    sign(null, signedBytes(address), own.privateKey),
    new X509Certificate(own.chain).raw,
  ];
  return parts.map((part) => part.toString("base64url")).join(".");
}

/** @returns undefined unless a SuperNode of this cluster has signed the call's voucher */
export function vouchedAddressOf(
  { identity }: Pick<CallContext, "identity">,
  authority: string | undefined,
): string | undefined {
  const parts = identity.get(addressVoucherHeader)?.split(".") ?? [];
  const [text, signature, der] = parts.map((part) => Buffer.from(part, "base64url"));
  if (!text || !signature || !der || authority === undefined) return undefined;
  const address = text.toString("utf8");
  try {
    const certificate = new X509Certificate(der);
    // A login can outlast the certificate that has signed for it.
    const caller = checkCaller(certificate, authority);
    if ((caller.untimely ?? caller).name?.role !== "supernode") return undefined;
    return verify(null, signedBytes(address), certificate.publicKey, signature) ? address : undefined;
  } catch {
    // It is no certificate.
    return undefined;
  }
}

function signedBytes(address: string): Buffer {
  return Buffer.from(`quorumfs console client\0${address}`);
}
