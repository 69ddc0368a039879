import { once } from "node:events";
import { createServer, request } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { type Duplex, pipeline } from "node:stream";
import { noop } from "@quorumfs/core";

/** A proxy as `HTTP_PROXY` and `HTTPS_PROXY` name it. It looks up no name: every host is on loopback, at its port. */
export async function startForwardProxy() {
  const host = "127.0.0.1";
  const tunnels = new Set<Duplex>();
  const server = createServer((incoming, answer) => {
    const { method, url = "", headers } = incoming;
    const { origin, port } = new URL(url);
    proxy.asked.add(origin);
    proxy.logins.add(headers["proxy-authorization"]);
    const forwarded = request(
      { host, port, method, path: url.slice(origin.length), headers, agent: false },
      (response) => response.pipe(answer.writeHead(response.statusCode ?? 502, response.headers)),
    );
    incoming.pipe(forwarded.on("error", () => answer.destroy()));
  });
  server.on("connect", ({ url = "", headers }, socket) => {
    proxy.asked.add(url);
    proxy.logins.add(headers["proxy-authorization"]);
    tunnels.add(socket.on("error", noop).on("end", () => tunnels.delete(socket.end())));
    if (proxy.tunnelStatus !== undefined) socket.write(`HTTP/1.1 ${proxy.tunnelStatus} Answer\r\n\r\n`);
    if (proxy.tunnelStatus === 200) pipeline(socket, connect(Number(url.split(":").at(-1)), host), socket, noop);
    else socket.resume();
  });
  await once(server.listen(0, host), "listening");
  const proxy = {
    url: `http://${host}:${(server.address() as AddressInfo).port}`,
    /** `http://HOST:PORT` for plain requests, and `HOST:PORT` for tunnels. */
    asked: new Set<string>(),
    logins: new Set<string | undefined>(),
    /** The connections that have asked for a tunnel, and that their client has not closed. */
    tunnels,
    /** Undefined for no answer. */
    tunnelStatus: 200 as number | undefined,
    async [Symbol.asyncDispose]() {
      for (const socket of tunnels) socket.destroy();
      server.close().closeAllConnections();
    },
  };
  return proxy;
}
