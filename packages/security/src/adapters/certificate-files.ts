import { join } from "node:path";
import { corrupt, type Log, noop } from "@quorumfs/core";
import { DiskKey, doubledFile } from "@quorumfs/platform";
import type { StoredCertificate } from "../certificates/certificate-keeper.js";
import type { CertificateFiles } from "../certificates/node-certificate.js";

/**
 * Stores the certificate and its key in a single file, `certificate.json`: several processes may renew it, and a key
 * must never be paired with another process's certificate. `authority.pem` is for people and other programs.
 */
export function certificateFiles(directory: string, log?: Log, diskKey = DiskKey.none): CertificateFiles {
  const file = diskKey.protect(doubledFile(join(directory, "certificate.json"), { log }));
  const authorityFile = doubledFile(join(directory, "authority.pem"), { log });
  return {
    directory,
    async read() {
      // Reading repairs a file, and others read `authority.pem`.
      const [text] = await Promise.all([file.read(), authorityFile.read().catch(noop)]);
      return text === undefined ? undefined : parse(text, file.path);
    },
    async write({ chain, privateKey, authority, hosts }) {
      // Written first: otherwise a crash between the two writes would leave it missing until the next renewal.
      await authorityFile.write(authority);
      await file.write(`${JSON.stringify({ chain, privateKey, authority, hosts }, undefined, 2)}\n`);
    },
  };
}

function parse(text: string, path: string): StoredCertificate {
  try {
    const fields = new Map<string, unknown>(Object.entries(JSON.parse(text) as object));
    const [chain, privateKey, authority] = ["chain", "privateKey", "authority"].map((name) => fields.get(name));
    if (typeof chain === "string" && typeof privateKey === "string" && typeof authority === "string") {
      const hosts = fields.get("hosts");
      return { chain, privateKey, authority, hosts: Array.isArray(hosts) ? hosts.map(String) : undefined };
    }
  } catch {
    // Reported below without the file's text, which contains a private key.
  }
  throw corrupt(`${path} is damaged; delete it, and start with --join and a token from \`quorumfs token\``);
}
