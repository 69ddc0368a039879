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
  const stored = [5, 3].find((size) => existsSync(join(dataDir, superNodeParty(size - 1)))) ?? 1;
  if (stored <= count) return;
  throw invalidArgument(`${dataDir} holds a cluster of ${stored} SuperNodes; start it with --supernodes ${stored}`);
}

/** SuperNodes in a group know each other by address, so they keep their previous ports. New ones use `offered`. */
export async function superNodePorts(dataDir: string, offered: readonly number[]): Promise<readonly number[]> {
  if (offered.length === 1) return offered;
  const file = privateFile(join(dataDir, "supernode-ports"));
  const stored = (await file.read())?.split(" ").map(Number);
  const ports = offered.map((port, index) => stored?.[index] ?? port);
  await file.write(ports.join(" "));
  return ports;
}
