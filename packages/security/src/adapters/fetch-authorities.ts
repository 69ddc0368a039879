import { X509Certificate } from "node:crypto";
import { connect, type DetailedPeerCertificate } from "node:tls";
import { QuorumError } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { connectPlainly } from "@quorumfs/rpc";

const timeoutMs = 5_000;

/**
 * Fetches the authority certificates that a server presents. They must not be trusted until their fingerprint has been
 * compared with one obtained out of band.
 *
 * @returns PEM certificates, starting with the issuer of the server's certificate
 * @throws QuorumError `unavailable` if the server does not answer or has no TLS
 */
export function fetchAuthorities(address: string): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    const plain = connectPlainly(address, systemClock());
    let socket = plain;
    const timer = setTimeout(() => fail(new Error(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
    const close = (): void => {
      clearTimeout(timer);
      socket.destroy();
    };
    const fail = (cause: NodeJS.ErrnoException): void => {
      close();
      reject(new QuorumError({ code: "unavailable", message: failureText(address, cause), cause }));
    };
    // Certificates name nodes, not hosts, so any server name will do. TLS forbids an IP address as one.
    // Without `ca`, Node.js would first parse all public authorities, which takes 0.1 s.
    const tlsOptions = { ca: [], rejectUnauthorized: false, ALPNProtocols: ["h2"], servername: "quorumfs" };
    plain.on("error", fail).once("connect", () => {
      const secure = connect({ socket: plain, ...tlsOptions }, () => {
        const chain = authoritiesOf(secure.getPeerCertificate(true));
        close();
        resolve(chain);
      });
      socket = secure.on("error", fail);
    });
  });
}

function failureText(address: string, { code, message }: NodeJS.ErrnoException): string {
  // OpenSSL takes an answer in plain text for a record of an unknown version.
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") {
    return (
      `${address} answers without TLS; if the address is right, this cluster has no logins, ` +
      "and serves only the user who has started it, or with --insecure everybody"
    );
  }
  const advice =
    code === "ECONNREFUSED"
      ? "the server runs; a single machine opens this port to others only with --host or --listen"
      : "the cluster has TLS";
  return `${address} cannot be reached over TLS (${message}); check the address, and that ${advice}`;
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
