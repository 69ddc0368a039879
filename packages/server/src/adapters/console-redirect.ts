/**
 * A machine without a SuperNode has no console. Its console port sends browsers to one that is up, so that people need
 * not know which machines are the first three.
 */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, isLoopback, type Log, noop, pause, QuorumError, type TlsSource } from "@quorumfs/core";
import { certificateFiles } from "@quorumfs/security";
import { type HttpHandler, serveHttp } from "@quorumfs/service/http";
import { portOffsets, type ServerConfig } from "../config.js";
import { shortTimeout } from "../readiness.js";
import type { DataDirectory } from "./data-directory.js";

/** The gateway renews its certificate weeks before it expires. */
const rereadEveryMs = 60 * 60_000;

export interface ConsoleRedirectOptions {
  readonly config: ServerConfig;
  readonly directory: DataDirectory;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Log;
}

/** Serves until the signal is aborted, with the gateway's certificate. Never rejects: the machine works without it. */
export async function redirectToConsole(cluster: QuorumFs, options: ConsoleRedirectOptions): Promise<void> {
  const { config, directory, signal, clock, log } = options;
  const { self, listen, minio } = config;
  const { host, port: fixedPort } = minio?.console ?? { host: listen, port: undefined };
  if (fixedPort === "off") return;
  const urlAt = (superNode: string): string => {
    const address = superNode.replace(/\d+$/, (port) => String(fixedPort ?? Number(port) + portOffsets.console));
    return `${minio?.scheme ?? "https"}://${address}/`;
  };
  try {
    const files = certificateFiles(directory.path("s3", "tls"), undefined, directory.diskKey);
    let certificate = await files.read();
    const listeners = new Set<() => void>();
    const tls: TlsSource = {
      authority: certificate?.authority ?? "",
      get own() {
        return certificate;
      },
      onChange: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
    await using _http = await serveHttp({
      host,
      port: fixedPort ?? self.port + portOffsets.console,
      names: isLoopback(host) ? [self.host] : [],
      routes: { "/": redirectRoute(cluster, urlAt) },
      // The answer is the same over plain HTTP, and a browser then warns of one certificate instead of two.
      allowsPlaintext: () => true,
      tls,
      log,
    });
    for (await pause(clock, rereadEveryMs, signal); !signal.aborted; await pause(clock, rereadEveryMs, signal)) {
      certificate = (await files.read().catch(noop)) ?? certificate;
      for (const listener of listeners) listener();
    }
  } catch (thrown) {
    log.warn("server.console-not-redirected", { reason: QuorumError.from(thrown).message });
  }
}

function redirectRoute(cluster: QuorumFs, urlAt: (superNode: string) => string): HttpHandler {
  return async (_request, response) => {
    const leader = (await cluster.superNodes.list(shortTimeout)).find((one) => one.leader);
    if (!leader) throw new QuorumError({ code: "unavailable", message: "no SuperNode leads; try again in a moment" });
    response.writeHead(307, { Location: urlAt(leader.address) }).end();
  };
}
