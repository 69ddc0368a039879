import { createServer } from "node:net";
import { QuorumError, type Random } from "@quorumfs/core";

/**
 * Below the ephemeral port range (32768 and up on Linux, 49152 elsewhere), so that no outgoing connection takes a
 * member's port while it restarts.
 */
const firstPort = 12_000;
const lastPort = 32_000;
const attemptsMax = 100;
/** A free port is not reserved until its member listens, so the parallel workers of Jest or Vitest each get a slice. */
const slices = 8;

/** Finds `count` consecutive free ports and returns the first. */
export async function freePorts(options: { host: string; count: number; random: Random }): Promise<number> {
  const { host, count, random } = options;
  const { first, size } = rangeOfThisProcess(count);
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const base = first + Math.floor(random.fraction() * (size - count));
    const ports = Array.from({ length: count }, (_, index) => base + index);
    const free = await Promise.all(ports.map((port) => isPortFree(host, port)));
    if (free.every(Boolean)) return base;
  }
  throw new QuorumError({ code: "unavailable", message: `found no ${count} consecutive free ports on ${host}` });
}

function rangeOfThisProcess(count: number): { readonly first: number; readonly size: number } {
  const worker = Number(process.env["JEST_WORKER_ID"] ?? process.env["VITEST_POOL_ID"]);
  const size = (lastPort - firstPort) / slices;
  if (!Number.isInteger(worker) || worker < 0 || count > size / 4) return { first: firstPort, size: size * slices };
  return { first: firstPort + (worker % slices) * size, size };
}

/** Whether a server could listen on this port now. */
export function isPortFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
