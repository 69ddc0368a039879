import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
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
}, buildTimeoutMs);

afterAll(async () => {
  await cluster.close();
  await directory.remove();
});

/** Runs an example inside the clone, where Node.js resolves `quorumfs` as in a project that has installed it. */
async function run(code: string): Promise<{ readonly exitCode: number | null; readonly errors: string }> {
  const program = code
    .replace("127.0.0.1:7000", cluster.endpoints[0] ?? "")
    .replace('"node-copy"', JSON.stringify(join(directory.path, "node-copy")));
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], { cwd: clone, env: process.env });
  child.stdout.resume();
  const ended = new Promise<number | null>((resolve) => child.once("exit", resolve));
  const errors = await text(child.stderr);
  return { exitCode: await ended, errors };
}

test.each(examples)(
  "the example runs as printed: $title",
  async ({ code }) => {
    expect(await run(`${connecting?.code}\n${code}\nawait client.close();`)).toEqual({ exitCode: 0, errors: "" });
  },
  buildTimeoutMs,
);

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
