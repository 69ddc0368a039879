/** A proxy between a client and a gateway that drops responses. */
import { connect, createServer, type Server, type Socket } from "node:net";

export class CuttingProxy implements AsyncDisposable {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The number of responses dropped so far. */
  lost = 0;
  #toLose = 0;

  private constructor(gateway: URL) {
    this.#server = createServer((client) => {
      const upstream = connect({ host: gateway.hostname, port: Number(gateway.port) });
      for (const socket of [client, upstream]) {
        this.#sockets.add(socket);
        socket.on("error", () => undefined).on("close", () => this.#sockets.delete(socket));
      }
      client.pipe(upstream);
      upstream.on("data", (answer) => {
        if (this.#toLose === 0) return void client.write(answer);
        this.#toLose -= 1;
        this.lost += 1;
        client.destroy();
        upstream.destroy();
      });
      upstream.on("close", () => client.destroy());
      client.on("close", () => upstream.destroy());
    });
  }

  static async start(gatewayUrl: string): Promise<CuttingProxy> {
    const proxy = new CuttingProxy(new URL(gatewayUrl));
    await new Promise<void>((resolve) => proxy.#server.listen({ host: "127.0.0.1", port: 0 }, resolve));
    return proxy;
  }

  get url(): string {
    const address = this.#server.address();
    return `http://127.0.0.1:${typeof address === "object" ? address?.port : address}`;
  }

  /** The gateway executes the next `count` requests, but the client only sees a broken connection. */
  loseAnswers(count: number): void {
    this.#toLose = count;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}
