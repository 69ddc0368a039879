import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, buildTimeoutMs, clone, type Cluster, startCluster } from "@quorumfs/test-support";

const guide = readFileSync(join(clone, "packages/client/README.md"), "utf8");
const [connecting, ...examples] = guide
  .split(/^## /m)
  .flatMap((section) =>
    [...section.matchAll(/^```js\n(.*?)^```/gms)].map(([, code = ""]) => ({ title: section.split("\n", 1)[0], code })),
  );

let cluster: Cluster;
let directory: TemporaryDirectory;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ superNode: { partitions: 8 } });
  directory = await temporaryDirectory("quorumfs-guide-");
  writeFileSync(join(directory.path, "large"), Buffer.alloc(5_000_000));
}, buildTimeoutMs);

afterAll(async () => {
  await cluster.close();
  await directory.remove();
});

/** Runs a program inside the clone, where Node.js resolves `quorumfs` as in a project that has installed it. */
async function run(program: string): Promise<{ readonly exitCode: number | null; readonly errors: string }> {
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], { cwd: clone, env: process.env });
  child.stdout.resume();
  const ended = new Promise<number | null>((resolve) => child.once("exit", resolve));
  const errors = await text(child.stderr);
  return { exitCode: await ended, errors };
}

test("each example runs as printed, and leaves nothing that keeps its process alive", async () => {
  const modules = examples.map(({ title, code }) => ({
    title,
    code: `${connecting.code}\n${code}\nawait client.close();`
      .replace("127.0.0.1:7000", cluster.endpoints[0])
      .replace("process.execPath", JSON.stringify(join(directory.path, "large")))
      .replace('"node-copy"', JSON.stringify(join(directory.path, "node-copy"))),
  }));
  // They share one process. A module without a file cannot find packages by name.
  const program = `for (const { title, code } of ${JSON.stringify(modules)}) {
    const resolved = code.replaceAll(/(?<=from ")quorumfs[^"]*/g, (name) => import.meta.resolve(name));
    await import("data:text/javascript," + encodeURIComponent(resolved)).catch((error) => console.error(title, error));
  }`;
  expect(await run(program)).toEqual({ exitCode: 0, errors: "" });
});

test("putForSure gives up if the outcome stays unknown", async () => {
  const { code } = examples.find(({ title }) => title === "Unknown outcomes");
  const surroundings = `let calls = 0;
    const setTimeout = (resume) => resume();
    const unknown = Object.assign(new Error("still unknown"), { code: "unknown_outcome", details: {} });
    const client = { put: async () => { if (++calls < 100) throw unknown; } };`;
  expect(await run(`${surroundings}\n${code}`)).toMatchObject({
    exitCode: 1,
    errors: expect.stringContaining("still unknown"),
  });
});
