/**
 * Each role checks `--encrypt-with` against its own directory. That is not enough for a machine: a role that is still
 * plain would take any key, and so would be encrypted with one that another role refuses. So the server checks first.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { noop, pause, QuorumError } from "@quorumfs/core";
import { type DiskKey, systemClock } from "@quorumfs/platform";
import type { ServerConfig } from "../config.js";

/** A disk that has to spin up takes about 10 s. Without a key, nothing is at stake that is worth such a wait. */
const patienceMs = { withKey: 15_000, withoutKey: 1000 };

/** @throws QuorumError `permission_denied`: the key is missing or wrong; `resource_exhausted`: no room to encrypt */
export async function checkKey(config: ServerConfig, diskKey: DiskKey): Promise<void> {
  const { dataDirectory, metadataDirectory, hasWorkingDirectory, keepsCopiesOnDisks } = config;
  // A working directory may be left over from other disks.
  const own = hasWorkingDirectory ? [] : ["supernode", "datanode"].map((role) => join(dataDirectory, role));
  const disks = diskKey.current || keepsCopiesOnDisks ? config.disks : [];
  const plain: string[] = [];
  for (const directories of [own, disks]) {
    const verdicts = await verdictsOf(directories, diskKey);
    const thatAre = (wanted: Verdict) => directories.filter((directory) => verdicts.get(directory) === wanted);
    if (thatAre("fits").length > 0) return;
    const [refusing] = thatAre("refuses");
    if (refusing !== undefined) throw diskKey.refusal(`the data in ${refusing}`);
    plain.push(...thatAre("plain"));
  }
  if (!diskKey.current) return;
  // Once one role has encrypted, the machine no longer starts without the key, so the DataNodes must be able to follow.
  const { requireRoomToEncryptNode } = await import("@quorumfs/datanode/role");
  for (const directory of plain) {
    try {
      requireRoomToEncryptNode({ dataDirectory: directory, metadataDirectory });
    } catch (thrown) {
      // A disk that is missing or broken must not keep the others from serving.
      if (QuorumError.from(thrown).code === "resource_exhausted") throw thrown;
    }
  }
}

type Verdict = "fits" | "refuses" | "plain" | "damaged";

/** Ends with the first directory that the key fits, and leaves out those that hang. */
async function verdictsOf(directories: readonly string[], diskKey: DiskKey): Promise<ReadonlyMap<string, Verdict>> {
  const verdicts = new Map<string, Verdict>();
  const done = new AbortController();
  const tasks = directories.map(async (directory) => {
    const verdict = await verdictOf(directory, diskKey).catch(() => "damaged" as const);
    verdicts.set(directory, verdict);
    if (verdict === "fits") done.abort();
  });
  const waitMs = diskKey.current ? patienceMs.withKey : patienceMs.withoutKey;
  await Promise.race([Promise.all(tasks), pause(systemClock(), waitMs, done.signal)]);
  done.abort();
  return verdicts;
}

async function verdictOf(directory: string, { current, old }: DiskKey): Promise<Verdict> {
  // The calls below block the process, so the disk first has to show that it answers.
  const files = ["data-keys.json", "data-keys.copy.json"].map((name) => readFile(join(directory, name)).catch(noop));
  if (!(await Promise.all(files)).some(Boolean)) return "plain";
  const { readDataKeys } = await import("@quorumfs/storage");
  const results = [current, old].flatMap((key) => (key ? [readDataKeys(directory, key)] : []));
  if (results.some((result) => typeof result === "object")) return "fits";
  return results.includes("damaged") ? "damaged" : "refuses";
}
