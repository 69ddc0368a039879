/** Whether each store's conditional writes and reads are linearizable, while one of its storage servers is killed. */
import { spawn } from "node:child_process";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { describeMachine } from "../machine.js";
import { versionOf } from "../peer-processes.js";
import { writeResults } from "../results-file.js";
import { bucket, region } from "./client.js";
import { isInNamespace, rerunInNamespace } from "./namespace.js";
import type { Store } from "./quorumfs.js";
import { isPeer, peers, startStore } from "./stores.js";

const usage = `npm run bench -- consistency [options]

Runs quorumfs-workload --s3 --verify on QuorumFS, MinIO, Garage and SeaweedFS, with plain writes, with conditional
ones, and with those but no deletes: once undisturbed, and once while a storage server is killed.
It needs Linux, unshare and ip. A peer that is not on the PATH (minio, garage, weed) is left out.

  --ops N       operations of each run (default 3000)
  --only STORE  run just this store
  --name NAME   write bench/results/NAME.json (default: consistency)
`;

/** Where each store's last storage server is among its processes. */
const victims = { QuorumFS: -1, MinIO: -1, Garage: -1, SeaweedFS: -2 } as const;

/** Without deletes, no condition meets a missing file. That tells a race from another reading of `If-Match`. */
const mixes = { plain: "--no-conditions", conditional: "--conditions", "conditional, no deletes": "--no-deletes" };

const workload = fileURLToPath(
  new URL("../../../packages/workload-generator/bin/quorumfs-workload.js", import.meta.url),
);

interface WorkloadReport {
  readonly groups: readonly { readonly failed: number }[];
  readonly verification: { readonly linearizable: boolean; readonly unknown: number; readonly minimal?: unknown };
}

export async function benchConsistency(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ops: { type: "string", default: "3000" },
      only: { type: "string" },
      name: { type: "string", default: "consistency" },
      help: { type: "boolean" },
    },
  });
  if (values.help) return void process.stderr.write(usage);
  if (!isInNamespace) return void (process.exitCode = await rerunInNamespace());
  const operations = Number(values.ops);
  const runs = [];
  const stores = (["QuorumFS", "MinIO", "Garage", "SeaweedFS"] as const).filter((one) => one === (values.only ?? one));
  if (stores.length === 0) throw new Error(`--only takes one of ${Object.keys(victims).join(", ")}`);
  for (const name of stores) {
    const version = isPeer(name) ? versionOf(peers[name].program, peers[name].versionArgument) : "";
    if (version === undefined) continue;
    for (const [mix, mixFlag] of Object.entries(mixes)) {
      await using store = await startStore(name, { directory: tmpdir(), profile: undefined, hasSpare: true });
      for (const victim of [undefined, store.pids.at(victims[name])]) {
        const { groups, verification } = await verify(store, { operations, mixFlag, victim });
        const failed = groups.at(-1)?.failed;
        runs.push({ store: name, version, mix, isKilled: victim !== undefined, failed, ...verification });
        const run = `${name}, ${mix}, ${victim ? "one killed" : "undisturbed"}`;
        process.stdout.write(`${run}: ${verification.linearizable ? "" : "NOT "}linearizable; ${failed} failed\n`);
      }
    }
  }
  await writeResults(values.name, { machine: describeMachine(), operations, runs });
}

interface Run {
  readonly operations: number;
  readonly mixFlag: string;
  /** A process that is killed after a third of the operations. */
  readonly victim: number | undefined;
}

async function verify(
  { endpoints, credentials }: Store,
  { operations, mixFlag, victim }: Run,
): Promise<WorkloadReport> {
  const urls = endpoints.map(({ address }) => `http://${address}`).join();
  const flags = `--s3 ${urls} --bucket ${bucket} --verify --files 16 --concurrency 16 --ops ${operations} --timeout 10s`;
  const args = `${flags} ${mixFlag} --keep -o json --progress json`.split(" ");
  const { accessKey, secretKey } = credentials;
  const child = spawn(process.execPath, [workload, ...args], {
    env: { ...process.env, AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, AWS_REGION: region },
  });
  const output = text(child.stdout);
  let [alive, lastLine] = [victim, ""];
  for await (lastLine of createInterface(child.stderr)) {
    if (alive === undefined || Number(/"done":(\d+)/.exec(lastLine)?.[1] ?? 0) < operations / 3) continue;
    process.kill(alive, "SIGKILL");
    alive = undefined;
  }
  if ((await output) === "") throw new Error(`the run has failed: ${lastLine}`);
  if (alive !== undefined) throw new Error("the run has ended before the kill; give it more --ops");
  return JSON.parse(await output) as WorkloadReport;
}
