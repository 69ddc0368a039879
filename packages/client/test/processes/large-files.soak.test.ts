/**
 * Kills real processes in the middle of large uploads. `npm run test:soak` runs a shorter version. For the full one:
 *
 * QUORUMFS_TEST_UPLOAD_BYTES=1073741824 QUORUMFS_TEST_KILLS=20 npm run jest --
 * packages/client/test/processes/large
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { chunkBytesMax, mix32, QuorumError } from "@quorumfs/core";
import {
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  mebibyte,
  Program,
  sample,
  sampleFragments,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { chunkFiles, flipBit } from "@quorumfs/test-support/disks";
import { describeOnLinux } from "@quorumfs/test-support/needs";

const uploadBytes = Number(process.env["QUORUMFS_TEST_UPLOAD_BYTES"] ?? 32 * mebibyte);
const kills = Number(process.env["QUORUMFS_TEST_KILLS"] ?? 3);
const seed = Number(process.env["SEED"] ?? 1);

const transfer = fileURLToPath(new URL("transfer.mjs", import.meta.url));

let cluster: Cluster<"processes">;
let client: QuorumFs;

beforeAll(buildOnce, buildTimeoutMs);

beforeEach(async () => {
  const dataNodeArgs = ["--upload-lease", "20s", "--retire-after", "1s"];
  cluster = await startCluster({ kind: "processes", nodes: 3, dataNodeArgs });
  client = cluster.admin;
});

afterEach(() => cluster.close());

/** The SHA-256 of the downloaded content, checked against the file's metadata. */
async function digestOf(name: string): Promise<string> {
  const { file, body } = await client.read(name, { timeoutMs: 60_000 });
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const fragment of body) {
    hash.update(fragment);
    bytes += fragment.byteLength;
  }
  const digest = hash.digest("hex");
  expect([bytes, digest]).toEqual([file.size, file.etag]);
  return digest;
}

function digestOfSample(size: number, sampleSeed: number): string {
  const hash = createHash("sha256");
  for (const fragment of sampleFragments(size, sampleSeed)) hash.update(fragment);
  return hash.digest("hex");
}

/** Checks that the leftovers of interrupted uploads are gone and every chunk is on its replicas. */
async function expectSwept(files: number, bytes: number): Promise<void> {
  const chunks = files * Math.ceil(bytes / chunkBytesMax);
  await waitUntil(
    "orphaned chunks are deleted and all referenced chunks are present",
    async () => {
      const nodes = await client.nodes();
      for (const { directory: path } of cluster.dataNodes) if ((await chunkFiles(path)).length !== chunks) return false;
      return nodes.every(
        ({ load }) => load?.uploadingBytes === 0 && load.reclaimableBytes === 0 && load.chunks === chunks,
      );
    },
    120_000,
  );
}

describe("kill -9 in the middle of an upload", () => {
  test(`${kills} random kills each leave a complete old or new version, and no garbage (seed ${seed})`, async () => {
    const name = "files/crash";
    const draw = (round: number, what: number, bound: number) => mix32(seed + round * 8 + what) % bound;
    const { replicas } = await client.put(name, "x");
    let digest = digestOfSample(uploadBytes, seed);
    await client.put(name, sampleFragments(uploadBytes, seed), { timeoutMs: 60_000 });
    for (let round = 1; round <= kills; round += 1) {
      const next = digestOfSample(uploadBytes, seed + round);
      const atBytes = draw(round, 0, uploadBytes + 1);
      const victim = (["client", "any DataNode", "coordinator"] as const)[round % 3] ?? "client";
      const node = victim === "coordinator" ? (replicas[0] ?? 1) : (replicas[draw(round, 1, 3)] ?? 1);
      await using program = new Program(transfer, [
        cluster.endpoints[0] ?? "",
        name,
        String(uploadBytes),
        String(seed + round),
      ]);
      await program.reached(atBytes);
      if (victim === "client") program.signal("SIGKILL");
      else await cluster.dataNode(node).kill();
      const { code } = await program.ended;
      if (victim !== "client") await cluster.start(cluster.dataNode(node));
      const found = await digestOf(name);
      const what = `round ${round}: ${victim} (${node}) killed at ${atBytes} bytes, client ended with ${code}`;
      expect([what, found === next || found === digest]).toEqual([what, true]);
      // An acknowledged upload must be readable, and losing one of three replicas must not fail it.
      if (program.stdout.includes("done")) expect([what, found]).toEqual([what, next]);
      if (victim === "any DataNode") expect([what, code, program.stderr]).toEqual([what, 0, expect.anything()]);
      digest = found;
    }
    await client.delete(`${name}-first`);
    await expectSwept(1, uploadBytes);
    expect(await digestOf(name)).toBe(digest);
  }, 7_200_000);
});

describeOnLinux("100 uploads at the same time", () => {
  test("all arrive intact, and no process buffers them in memory", async () => {
    const [files, bytes] = [100, 4 * mebibyte];
    // Warm up first, so that baseline memory is not attributed to the uploads.
    for (let round = 0; round < 4; round += 1) await client.put("files/warm", sample(4 * mebibyte, round));
    const before = cluster.dataNodes.map(({ pid }) => peakBytes(pid));
    await using program = new Program(transfer, [
      cluster.endpoints[0] ?? "",
      "files/many",
      String(bytes),
      String(seed),
      String(files),
    ]);
    expect([await program.ended, program.stderr]).toEqual([{ code: 0, signal: null }, ""]);
    for (let index = 0; index < files; index += 1) {
      const { file } = await client.stat(`files/many-${index}`);
      expect([index, file.etag]).toEqual([index, digestOfSample(bytes, seed + index)]);
    }
    for (let index = 0; index < files; index += 20) await digestOf(`files/many-${index}`);
    const grown = cluster.dataNodes.map(({ pid }, index) => peakBytes(pid) - (before[index] ?? 0));
    const clientGrown = Number(/grown (\d+)/.exec(program.stdout)?.[1] ?? 0);
    const inMebibytes = [...grown, clientGrown].map((one) => Math.round(one / mebibyte));
    console.log(
      `peak memory over idle, MiB: DataNodes ${inMebibytes.slice(0, 3).join(", ")}, client ${inMebibytes[3]}`,
    );
    // Without backpressure each would hold 400 MiB. Each has 64 MiB for transfers, and as much may be uncollected garbage.
    for (const one of inMebibytes.slice(0, 3)) expect(one).toBeLessThan(128);
    // The client has another 64 MiB for incomplete chunks, and reads the first 192 KiB of every stream at once.
    expect(inMebibytes[3]).toBeLessThan(256);
  }, 300_000);
});

/** Picks a bit in the used part of the file, since store files end in zeros. */
function flipPoint(content: Uint8Array, drawnFrom: number): number {
  let used = content.length;
  while (used > 0 && content[used - 1] === 0) used -= 1;
  return used === 0 ? 0 : mix32(drawnFrom) % (used * 8);
}

function peakBytes(pid: number): number {
  return Number(/VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0) * 1024;
}

describe("one flipped bit in a store of a DataNode that was killed", () => {
  test(`is repaired or reported as corruption, and no reader sees a wrong byte (seed ${seed})`, async () => {
    const victim = cluster.dataNode(2);
    const sizes = [0, 500, 60_000, 5 * mebibyte + 7];
    const outcomes = new Map<string, number>();
    for (let round = 0; round < 4; round += 1) {
      const digests = new Map<string, string>();
      for (const [index, size] of sizes.entries()) {
        // The last of these writes are only in the journal when the node is killed.
        for (const copy of [0, 1, 2]) {
          const name = `files/${index}-${copy}`;
          await client.put(name, sample(size, seed + round + copy));
          digests.set(name, digestOfSample(size, seed + round + copy));
        }
      }
      await victim.kill();
      const kind = ["journal-0", "journal-1", "data.mdb", "chunk"][round % 4] ?? "";
      const path =
        kind === "chunk"
          ? ((await chunkFiles(victim.directory))[round] ?? "")
          : join(victim.directory, "records", kind);
      const bit = flipPoint(await readFile(path), seed + round);
      await flipBit(path, bit);
      try {
        await cluster.start(victim);
      } catch (error) {
        const { code } = QuorumError.from(error);
        expect([kind, code]).toEqual([kind, "corrupt"]);
        for (const [name, digest] of digests) expect([name, await digestOf(name)]).toEqual([name, digest]);
        outcomes.set(`${kind}: refused`, (outcomes.get(`${kind}: refused`) ?? 0) + 1);
        await flipBit(path, bit);
        await cluster.start(victim);
        continue;
      }
      outcomes.set(`${kind}: started`, (outcomes.get(`${kind}: started`) ?? 0) + 1);
      for (const [name, digest] of digests) expect([name, await digestOf(name)]).toEqual([name, digest]);
    }
    console.log([...outcomes].map(([what, count]) => `${what} ${count}`).join(", "));
  }, 300_000);
});

describe("a frozen DataNode", () => {
  test("blocks neither an upload nor a download in progress", async () => {
    const content = sample(48 * mebibyte, seed);
    const { replicas } = await client.put("files/frozen", "x");
    const frozen = replicas[1] ?? 1;
    const { pid = 0 } = cluster.dataNode(frozen);
    let stopped = false;
    const stop = (): void => {
      if (!stopped) process.kill(pid, "SIGSTOP");
      stopped = true;
    };
    try {
      await client.put("files/frozen", content, {
        timeoutMs: 60_000,
        onProgress: ({ bytes }) => {
          if (bytes >= 12 * mebibyte) stop();
        },
      });
      expect(stopped).toBe(true);
      expect(await digestOf("files/frozen")).toBe(digestOfSample(content.length, seed));
    } catch (error) {
      throw QuorumError.from(error);
    } finally {
      process.kill(pid, "SIGCONT");
    }
  }, 120_000);
});
