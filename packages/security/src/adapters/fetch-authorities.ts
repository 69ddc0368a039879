import { X509Certificate } from "node:crypto";
import { connect, type DetailedPeerCertificate } from "node:tls";
import { QuorumError } from "@quorumfs/core";

const timeoutMs = 5_000;

/**
 * Fetches the authority certificates that a server presents. They must not be trusted until their fingerprint has been
 * compared with one obtained out of band.
 *
 * @returns PEM certificates, starting with the issuer of the server's certificate
 * @throws QuorumError `unavailable` if the server does not answer or has no TLS
 */
export function fetchAuthorities(address: string): Promise<readonly string[]> {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, "$1");
  return new Promise((resolve, reject) => {
    const fail = (cause: NodeJS.ErrnoException): void => {
      socket.destroy();
      const advice =
        cause.code === "ECONNREFUSED"
          ? "the server runs; a single machine opens this port to others only with --host or --listen"
          : "the cluster has TLS";
      const message = `${address} cannot be reached over TLS (${cause.message}); check the address, and that ${advice}`;
      reject(new QuorumError({ code: "unavailable", message, cause }));
    };
    // Certificates name nodes, not hosts, so any server name will do. TLS forbids an IP address as one.
    // Without `ca`, Node.js would first parse all public authorities, which takes 0.1 s.
    const tlsOptions = { ca: [], rejectUnauthorized: false, ALPNProtocols: ["h2"], servername: "quorumfs" };
    const socket = connect({ host, port: Number(address.slice(colon + 1)), ...tlsOptions }, () => {
      const chain = authoritiesOf(socket.getPeerCertificate(true));
      socket.destroy();
      resolve(chain);
    });
    socket.setTimeout(timeoutMs, () => fail(new Error(`no answer within ${timeoutMs / 1000} s`)));
    socket.on("error", fail);
  });
}

function authoritiesOf(certificate: DetailedPeerCertificate): readonly string[] {
  const pems = new Set<string>();
  let current = certificate.issuerCertificate;
  while (current?.raw) {
    const pem = new X509Certificate(current.raw).toString();
    // A self-signed certificate is its own issuer.
    if (pems.has(pem)) break;
    pems.add(pem);
    current = current.issuerCertificate;
  }
  return [...pems];
}
