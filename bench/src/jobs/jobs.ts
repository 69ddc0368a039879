/** `npm run bench -- jobs`: what people wait for, on one QuorumFS server and on one MinIO with its best client. */
import { mkdir, mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { commandScript } from "@quorumfs/platform";
import { median } from "../comparison.js";
import { describeMachine } from "../machine.js";
import { versionOf } from "../peer-processes.js";
import { writeResults } from "../results-file.js";
import { isInNamespace, rerunInNamespace } from "../s3/namespace.js";
import { groups } from "./groups.js";
import { Stage, type Timing } from "./stage.js";
import { makeTrees, type Sizes } from "./trees.js";

const usage = `npm run bench -- jobs [options]

Times whole jobs beside MinIO with mc, rclone and s5cmd, which it needs. The mounts also need root and s3fs.

  --only LIST          of ${Object.keys(groups).join(", ")} (default: all)
  --files N            small files (default 6,000)
  --photos N           files of 150 KB to 4 MB (default 300)
  --large N            MiB of the large file (default 512)
  --seed N             for the sizes of the files (default 1)
  --rounds N           each with new servers (default 3)
  --name NAME          write bench/results/NAME.json (default: jobs)
`;

export async function benchJobs(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: "string", default: Object.keys(groups).join() },
      files: { type: "string", default: "6000" },
      photos: { type: "string", default: "300" },
      large: { type: "string", default: "512" },
      seed: { type: "string", default: "1" },
      rounds: { type: "string", default: "3" },
      name: { type: "string", default: "jobs" },
      help: { type: "boolean", default: false },
    },
  });
  const [files, photos, largeMib] = [Number(values.files), Number(values.photos), Number(values.large)];
  const sizes = { files, photos, largeMib, seed: Number(values.seed) };
  const rounds = Number(values.rounds);
  const names = values.only.split(",");
  const versions = {
    minio: versionOf("minio"),
    mc: versionOf("mc"),
    rclone: versionOf("rclone"),
    s5cmd: versionOf("s5cmd", "version"),
  };
  const isValid =
    [rounds, ...Object.values(sizes)].every((count) => Number.isInteger(count) && count > 0) &&
    names.every((name) => name in groups);
  if (values.help || !isValid || Object.values(versions).includes(undefined)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  if (!isInNamespace) {
    process.exitCode = await rerunInNamespace(["--mount"]);
    return;
  }
  const about = { benchmark: "jobs", startedAt: new Date().toISOString(), machine: describeMachine(), versions };
  const timings: Timing[] = [];
  for (let round = 0; round < rounds; round += 1) timings.push(...(await runRound(names, sizes)));
  const rows = rowsOf(timings);
  const mean = Math.exp(rows.reduce((sum, { ratio }) => sum + Math.log(ratio), 0) / rows.length);
  console.table(rows);
  console.log(`${rows.filter(({ ratio }) => ratio < 1).length} of ${rows.length} are slower than the best peer`);
  console.log(`the geometric mean of the ratios is ${mean.toFixed(2)}`);
  await writeResults(values.name, { ...about, ...sizes, rounds, mean, rows });
}

async function runRound(names: readonly string[], sizes: Sizes): Promise<readonly Timing[]> {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-bench-"));
  try {
    await makeTrees(directory, sizes);
    await mkdir(join(directory, "bin"));
    await symlink(commandScript("quorumfs"), join(directory, "bin/quorumfs"));
    await using stage = new Stage(directory);
    await stage.start("ours");
    await stage.start("minio");
    for (const [name, group] of Object.entries(groups)) if (names.includes(name)) await group(stage, sizes, directory);
    return stage.timings;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Compares medians. Above 1, we are faster. */
function rowsOf(timings: readonly Timing[]) {
  return [...new Set(timings.map(({ name }) => name))].map((name) => {
    const runs = timings.filter((timing) => timing.name === name).map(({ seconds }) => seconds);
    const secondsOf = (who: string) => median(runs.flatMap((seconds) => seconds[who] ?? []));
    const peers = Object.keys(runs[0] ?? {}).filter((who) => who !== "ours");
    const peer = peers.reduce((best, other) => (secondsOf(other) < secondsOf(best) ? other : best));
    const ratio = Number((secondsOf(peer) / secondsOf("ours")).toPrecision(3));
    return { name, seconds: secondsOf("ours"), peer, peerSeconds: secondsOf(peer), ratio };
  });
}
