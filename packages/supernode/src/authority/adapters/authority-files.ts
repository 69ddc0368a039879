import { createPrivateKey, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { invalidArgument, type Log, type QuorumError, unlessThrown } from "@quorumfs/core";
import { DiskKey, doubledFile, type PrivateFile } from "@quorumfs/platform";
import type { AuthorityFiles } from "../supernode-tls.js";

/**
 * Stores the certificate authority in a directory: `certificate.pem` (its own certificate, then those above it) and
 * `private-key.pem`. To use one that a company's authority has signed, put both there before the first start.
 * `cluster-id` says which cluster it is for.
 */
export function authorityFiles(directory: string, log?: Log, diskKey = DiskKey.none): AuthorityFiles {
  const certificate = doubledFile(join(directory, "certificate.pem"), { log });
  const privateKey = privateKeyFile(directory, { diskKey, log });
  const clusterId = doubledFile(join(directory, "cluster-id"), { log });
  return {
    directory,
    async read() {
      const [chain, key, id] = await Promise.all([certificate.read(), privateKey.read(), clusterId.read()]);
      if (chain === undefined && key === undefined) return undefined;
      // A crash interrupted `write`, so this authority has signed nothing yet and can be replaced.
      if (key === undefined && id === undefined && isGeneratedByUs(chain)) return undefined;
      if (chain === undefined || key === undefined) {
        throw unusableAuthority(directory, `${chain === undefined ? "certificate.pem" : "private-key.pem"} is missing`);
      }
      checkAuthority(directory, chain, key);
      return { own: { chain, privateKey: key }, clusterId: id?.trim() };
    },
    async write({ own, clusterId: id }) {
      await certificate.write(own.chain);
      await privateKey.write(own.privateKey);
      await clusterId.write(`${id}\n`);
    },
  };
}

export function privateKeyFile(
  directory: string,
  { diskKey, log }: { readonly diskKey: DiskKey; readonly log: Log | undefined },
): PrivateFile {
  return diskKey.protect(doubledFile(join(directory, "private-key.pem"), { log }));
}

function isGeneratedByUs(chain = ""): boolean {
  return unlessThrown(() => new X509Certificate(chain).subject.startsWith("O=QuorumFS\nCN=Cluster ")) ?? false;
}

function checkAuthority(directory: string, chain: string, key: string): void {
  let reason: string | undefined;
  try {
    const certificate = new X509Certificate(chain);
    const privateKey = createPrivateKey(key);
    if (!certificate.ca) reason = "certificate.pem is not the certificate of an authority";
    else if (!certificate.checkPrivateKey(privateKey)) reason = "private-key.pem does not belong to certificate.pem";
    else if (privateKey.asymmetricKeyDetails?.namedCurve !== "prime256v1")
      reason = "the key does not use the curve P-256";
  } catch (thrown) {
    reason = thrown instanceof Error ? thrown.message : String(thrown);
  }
  if (reason !== undefined) throw unusableAuthority(directory, reason);
}

function unusableAuthority(directory: string, reason: string): QuorumError {
  return invalidArgument(`the authority in ${directory} cannot be used: ${reason}`);
}
