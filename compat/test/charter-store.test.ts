/**
 * The last of four machines of release 0.8.0, without its stores. It is the only one in its zone, so the charter gives
 * it a SuperNode, although it is not among the first three peers.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, jest, test } from "@jest/globals";
import { buildOnce, localPorts, Program } from "@quorumfs/test-support";
import { binaryScript, compatDirectory, patienceMs } from "./clone.js";
import { quorumfs } from "./command-line.js";
import { packStore, unpackStore } from "./old-store.js";
import { recording } from "./recorded.js";

jest.setTimeout(patienceMs);

const folder = "0.8.0/charter";
const zones = ["a", "a", "a", "b"];
const portsPerMachine = 182;
const firstPort = await localPorts(zones.length * portsPerMachine);
const ports = zones.map((_, index) => firstPort + index * portsPerMachine);

function startMachine(directory: string, index: number): Program {
  const flags = {
    ...{ peers: ports.map((port) => `127.0.0.1:${port}`).join(), host: "127.0.0.1", port: ports[index] },
    ...{ "s3-port": ports[index] + portsPerMachine - 1, machine: `m${index}`, zone: zones[index] },
    ...{ "data-dir": `m${index}`, "secret-file": "secret", "log-level": "debug", "log-format": "json" },
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  return new Program(binaryScript("quorumfs-server"), args, { QUORUMFS_EXIT_WITH_PARENT: "1" }, directory);
}

if (recording === "0.8.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-store-"));
  writeFileSync(join(directory, "secret"), (await quorumfs("secret", { directory })).stdout, { mode: 0o600 });
  const machines = zones.map((_, index) => startMachine(directory, index));
  try {
    await machines[3].said(/^ready /m);
  } finally {
    await Promise.all(machines.map((machine) => machine.stop()));
  }
  // The stores would lead a server to the recorded ports, which may be anybody's by then.
  for (const path of ["m0", "m1", "m2", "m3/supernode", "m3/datanode", "m3/s3"]) {
    rmSync(join(directory, path), { recursive: true });
  }
  mkdirSync(join(compatDirectory, folder), { recursive: true });
  packStore(directory, folder);
}

test("a machine starts the SuperNode that its charter gives it", async () => {
  buildOnce();
  const directory = unpackStore(folder);
  const machine = startMachine(directory, 3);
  try {
    await machine.said(/server\.process-starting.*"datanode"/);
    expect(machine.stderr + machine.stdout).toMatch(/server\.process-starting.*"supernode"/);
  } finally {
    await machine.stop();
    rmSync(directory, { recursive: true });
  }
});
