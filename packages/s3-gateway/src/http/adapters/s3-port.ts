/** Accepts connections and limits their number. It reads nothing from them, so that they can still move to a thread. */
import { createServer, type Server, type Socket } from "node:net";
import { addressOf, type Log, QuorumError } from "@quorumfs/core";
import { shareConnections } from "@quorumfs/platform";

export interface S3PortOptions {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  /** The flag that sets the port, for messages. Default: those of the S3 port. */
  readonly flag?: string;
  /** Resolves when the connection has closed. */
  readonly serve: (socket: Socket) => Promise<void>;
  /** Called for a connection that is dropped because the limit was reached. */
  readonly onRefused: () => void;
  readonly log: Log;
}

export interface S3Port {
  readonly port: number;
  /** Open connections stay. Idempotent. */
  close(): void;
}

/** Each connection costs about 20 KiB. Connections over the limit are closed immediately. */
const connectionsMax = 10_000;

/** @throws QuorumError `unavailable`: the port is taken; `invalid_argument`: this user may not use it */
export async function openS3Port({ host, port, flag, serve, onRefused, log }: S3PortOptions): Promise<S3Port> {
  // The last two are what node:http sets when it listens itself.
  const server = createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true });
  shareConnections(server, connectionsMax, onRefused, serve);
  await listen(server, { host, port }, flag);
  server.on("error", (error) => log.warn("http.not-accepted", { error: QuorumError.from(error) }));
  const bound = server.address();
  return { port: typeof bound === "object" && bound !== null ? bound.port : port, close: () => void server.close() };
}

function listen(
  server: Server,
  where: { readonly host: string; readonly port: number },
  flag = "--port (quorumfs-server: --s3-port, or --address after `server`)",
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onError = (cause: NodeJS.ErrnoException): void => {
      const address = addressOf(where.host, where.port);
      const message =
        cause.code === "EADDRINUSE"
          ? `port ${where.port} on ${where.host} is in use; choose another one with ${flag}`
          : `cannot listen on ${address}: ${cause.message}`;
      reject(new QuorumError({ code: cause.code === "EACCES" ? "invalid_argument" : "unavailable", message, cause }));
    };
    server.once("error", onError);
    // With the default backlog of 511, a burst of clients would have to repeat their connection attempts.
    server.listen({ ...where, backlog: connectionsMax }, () => {
      server.off("error", onError);
      resolve();
    });
  });
}
