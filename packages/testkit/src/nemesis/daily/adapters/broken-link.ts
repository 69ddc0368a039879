/** A relay that breaks the first connection of an S3 call, so that the SDK has to retry. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { setTimeout } from "node:timers/promises";
import type { S3 } from "@aws-sdk/client-s3";
import { assert, noop } from "@quorumfs/core";
import { host, serverAddress } from "../../bed/servers.js";
import { expectEqual } from "../expect.js";
import { s3ClientOf, type Server } from "./cluster.js";

export type Break =
  /** The client loses the connection after so many bytes. The server learns of it when the retry has got as far. */
  | { readonly kind: "request"; readonly afterBytes: number }
  /** The request takes effect, but its answer is lost. `meanwhile` runs before the retry. */
  | { readonly kind: "answer"; readonly meanwhile: () => Promise<void> };

/** Time for a server to store what it has received, or to clean up. Too little only makes the test milder. */
const reactionMs = 300;
const goOn = "HTTP/1.1 100 Continue\r\n\r\n";

/**
 * Makes one call, whose only retry must succeed.
 *
 * @param pickServer chooses where each attempt goes
 */
export async function overBrokenLink<Result>(
  pickServer: () => Server,
  fault: Break,
  call: (s3: S3) => Promise<Result>,
): Promise<Result> {
  const links: Readonly<Record<"client" | "server", Socket>>[] = [];
  let meanwhile: Promise<void> | undefined;
  const relay = createServer((client) => {
    const server = connect({ host, port: Number(new URL(`http://${serverAddress(pickServer().port, "s3")}`).port) });
    for (const socket of [client, server]) socket.on("error", noop);
    const [first] = links;
    links.push({ client, server });
    if (fault.kind === "request") {
      server.pipe(client);
      const interrupt = async (): Promise<void> => {
        await setTimeout(reactionMs);
        (first?.server ?? client).destroy();
        await setTimeout(reactionMs);
      };
      forward(client, server, { ...fault, interrupt }).catch(noop);
      return;
    }
    client.pipe(server);
    if (first) return void server.pipe(client);
    let answer = "";
    server.on("data", (bytes) => {
      answer += bytes.toString("latin1");
      if (answer.startsWith(goOn)) {
        client.write(goOn);
        answer = answer.slice(goOn.length);
      }
      // A slow copy sends its status early, and its outcome in the last chunk.
      const end = /^transfer-encoding: chunked/im.test(answer) ? "\r\n0\r\n\r\n" : "\r\n\r\n";
      if (meanwhile || !answer.includes(end)) return;
      meanwhile = fault.meanwhile();
      void meanwhile.catch(noop).then(() => client.destroy());
    });
  });
  await once(relay.listen(0, host), "listening");
  const address = relay.address();
  assert(typeof address === "object" && address !== null, "a TCP server has a port");
  const s3 = s3ClientOf(`${host}:${address.port}`, { maxAttempts: 2 });
  try {
    const result = await call(s3);
    await meanwhile;
    expectEqual("the attempts", links.length, 2);
    return result;
  } finally {
    s3.destroy();
    for (const { client, server } of links) for (const socket of [client, server]) socket.destroy();
    relay.close();
  }
}

/** Stops for `interrupt` after exactly so many bytes. Never closes `to`. */
async function forward(
  from: Socket,
  to: Socket,
  { afterBytes, interrupt }: { readonly afterBytes: number; readonly interrupt: () => Promise<void> },
): Promise<void> {
  let leftBytes = afterBytes;
  for await (const bytes of from as AsyncIterable<Buffer>) {
    to.write(bytes.subarray(0, leftBytes));
    if (bytes.length <= leftBytes) {
      leftBytes -= bytes.length;
      continue;
    }
    await interrupt();
    if (from.destroyed) return;
    to.write(bytes.subarray(leftBytes));
    leftBytes = Infinity;
  }
}
