import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";

/** Far less than MinIO allows, so that it never closes a connection that is about to be used. */
const idleMs = 5000;

interface Answer {
  status: number;
  headers: IncomingMessage["headers"];
  body: Buffer;
  breaksAfter?: number;
  waitsFor?: Promise<unknown>;
}

export type AlteringProxy = Awaited<ReturnType<typeof startAlteringProxy>>;

/** Lets a test change the store's answers, as a damaged disk, a missing right or a bad network would. */
export async function startAlteringProxy(storeUrl: string) {
  const agent = new Agent({ keepAlive: true, timeout: idleMs });
  const server = createServer((incoming, outgoing) => {
    const { method = "", url: path, headers } = incoming;
    proxy.methods.add(method);
    const forward = async (response: IncomingMessage): Promise<void> => {
      const { "transfer-encoding": _, ...kept } = response.headers;
      const body = Buffer.concat(await response.toArray());
      const answer: Answer = { status: response.statusCode ?? 502, headers: kept, body };
      proxy.alter?.(incoming, answer);
      await answer.waitsFor;
      if (method !== "HEAD") answer.headers["content-length"] = String(answer.body.length);
      outgoing.writeHead(answer.status, answer.headers);
      if (answer.breaksAfter === undefined) outgoing.end(answer.body);
      else outgoing.write(answer.body.subarray(0, answer.breaksAfter), () => outgoing.socket?.end());
    };
    // An import makes hundreds of small requests, so the connections to the store stay open.
    const forwarded = request(storeUrl, { method, path, headers, agent }, (response) => void forward(response));
    incoming.pipe(forwarded.on("error", () => outgoing.destroy()));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const proxy = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    methods: new Set<string>(),
    alter: undefined as ((request: IncomingMessage, answer: Answer) => void) | undefined,
    close(): void {
      server.close().closeAllConnections();
      agent.destroy();
    },
  };
  return proxy;
}
