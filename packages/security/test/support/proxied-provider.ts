import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createServer as createTlsServer } from "node:tls";
import { noop } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { startProvider } from "@quorumfs/test-support/identity-provider";

const host = "id.quorumfs.test";
const portOf = (server) => (server.address() as AddressInfo).port;

/** An identity provider with HTTPS that only a proxy can reach, and that proxy. Both listen on loopback. */
export async function startProxiedProvider() {
  const directory = await temporaryDirectory("quorumfs-proxy-");
  const [key, cert] = ["key.pem", "cert.pem"].map((name) => join(directory.path, name));
  const subject = ["-subj", `/CN=${host}`, "-addext", `subjectAltName=DNS:${host}`];
  execFileSync("openssl", ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", cert, ...subject], {
    stdio: "ignore",
  });
  const issuer = `https://${host}`;
  const middleware = async (context, next) => {
    await next();
    if (!context.body?.issuer) return;
    context.body = { ...JSON.parse(JSON.stringify(context.body).replaceAll(`http://${host}`, issuer)), issuer };
  };
  const provider = await startProvider([], { middleware });
  const forward = (socket, port: number) => pipeline(socket, connect(port, "127.0.0.1"), socket, noop);
  const front = createTlsServer({ key: readFileSync(key), cert: readFileSync(cert) }, (socket) =>
    forward(socket, Number(new URL(provider.issuer).port)),
  );
  const tunnels = new Set<string>();
  const proxy = createServer().on("connect", ({ url }, socket) => {
    tunnels.add(url);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    forward(socket, portOf(front));
  });
  await Promise.all([front, proxy].map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
  return {
    issuer,
    token: (claims) => provider.token({ iss: issuer, ...claims }),
    /** The addresses for which the proxy has been asked. */
    tunnels,
    /** For a process that is to use the proxy. */
    environment: {
      HTTPS_PROXY: `127.0.0.1:${portOf(proxy)}`,
      https_proxy: "",
      no_proxy: "",
      NO_PROXY: "",
      NODE_EXTRA_CA_CERTS: cert,
    },
    async close() {
      for (const server of [front, proxy]) server.close();
      await provider[Symbol.asyncDispose]();
      await directory.remove();
    },
  };
}
