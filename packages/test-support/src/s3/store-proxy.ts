import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";

interface Quirks {
  /** @returns the status with which to answer instead of the store */
  readonly refuse?: (request: IncomingMessage) => number | undefined;
  /** A header to remove from all answers. */
  readonly omit?: string;
}

/** Makes a real store behave like one that the tests cannot run, such as R2 or a store behind a CDN. */
export async function startProxy(storeUrl: string, { refuse, omit = "" }: Quirks) {
  const server = createServer((incoming, answer) => {
    const status = refuse?.(incoming);
    if (status !== undefined) return void incoming.resume().on("end", () => answer.writeHead(status).end());
    const { method, url: path, headers } = incoming;
    const forwarded = request(storeUrl, { method, path, headers, agent: false }, (response) => {
      const { [omit]: _, ...kept } = response.headers;
      response.pipe(answer.writeHead(response.statusCode ?? 502, kept));
    });
    incoming.pipe(forwarded.on("error", () => answer.destroy()));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.asyncDispose]: async () => server.close().closeAllConnections(),
  };
}
