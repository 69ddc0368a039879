import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bucketId, parseFileName } from "@quorumfs/core";
import { recordKey } from "../../../datanode/src/store/records/record-key.js";
import type { Cluster } from "../index.js";
import { inMemory, pathTo } from "./paged-store.js";

const sectorBytes = 512;

/** Restarts the first DataNode with zeros in the sector in which a file's record begins. */
export async function destroyRecord(cluster: Cluster, name: string): Promise<void> {
  const { bucket, path } = parseFileName(name);
  const { id } = await (await cluster.client()).buckets.info(bucket);
  await cluster.stop(1);
  const file = join(cluster.dataDir, "datanode-1/records/data.mdb");
  const store = readFileSync(file);
  const { node } = pathTo(inMemory(store), "records", recordKey(bucketId(id), path).bytes).at(-1);
  const start = node - (node % sectorBytes);
  writeFileSync(file, store.fill(0, start, start + sectorBytes));
  // The journal of so small a store would still have a copy.
  for (const journal of ["journal-0", "journal-1"]) rmSync(join(file, "..", journal));
  await cluster.restart(1);
}
