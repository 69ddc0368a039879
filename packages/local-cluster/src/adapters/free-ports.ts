import { createServer } from "node:net";
import { QuorumError, type Random } from "@quorumfs/core";

/**
 * Below the ephemeral port range (32768 and up on Linux, 49152 elsewhere), so that no outgoing connection takes a
 * member's port while it restarts.
 */
const firstPort = 12_000;
const lastPort = 32_000;
const attemptsMax = 100;

/** Finds `count` consecutive free ports and returns the first. */
export async function freePorts(options: { host: string; count: number; random: Random }): Promise<number> {
  const { host, count, random } = options;
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const base = firstPort + Math.floor(random.fraction() * (lastPort - firstPort - count));
    const ports = Array.from({ length: count }, (_, index) => base + index);
    const free = await Promise.all(ports.map((port) => isPortFree(host, port)));
    if (free.every(Boolean)) return base;
  }
  throw new QuorumError({ code: "unavailable", message: `found no ${count} consecutive free ports on ${host}` });
}

/** Whether a server could listen on this port now. */
export function isPortFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
