import { existsSync } from "node:fs";
import { join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import { privateFile } from "@quorumfs/platform";
import { superNodeParty } from "../faults/party.js";

/**
 * @throws QuorumError `invalid_argument` if `count` is not 1, 3 or 5, or the directory holds more SuperNodes than that
 */
export function checkSuperNodeCount(count: number, dataDir?: string): void {
  if (![1, 3, 5].includes(count)) throw invalidArgument(`the number of SuperNodes must be 1, 3 or 5, got ${count}`);
  if (dataDir === undefined) return;
  const storedCount = [5, 3].find((size) => existsSync(join(dataDir, superNodeParty(size - 1)))) ?? 1;
  if (storedCount <= count) return;
  throw invalidArgument(
    `${dataDir} holds a cluster of ${storedCount} SuperNodes; start it with --supernodes ${storedCount}`,
  );
}

/** SuperNodes in a group know each other by address, so they keep their previous ports. New ones use `freePorts`. */
export async function superNodePorts(dataDir: string, freePorts: readonly number[]): Promise<readonly number[]> {
  if (freePorts.length === 1) return freePorts;
  const file = privateFile(join(dataDir, "supernode-ports"));
  const storedPorts = (await file.read())?.split(" ").map(Number);
  const ports = freePorts.map((port, index) => storedPorts?.[index] ?? port);
  await file.write(ports.join(" "));
  return ports;
}
