/** Snapshots on a single machine, with the manual's commands. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { formatLogin } from "@quorumfs/client";
import {
  binary,
  buildTimeoutMs,
  clone,
  mebibyte,
  Program,
  same,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";

jest.setTimeout(buildTimeoutMs);

const key = { accessKey: "app", secretKey: "change-this-secret" };
let cluster, directory, fs;

/** Runs each line, with local files in the test's directory. */
async function type(block) {
  let output = "";
  for (const line of block.split("\n")) {
    const [, ...words] = line.replace(/ +#.*/, "").split(/ +/);
    const args = words.map((word) => (/^\w+\.(jpg|json)$/.test(word) ? join(directory, word) : word));
    const { code, stdout, stderr } = await runAsUser(directory, args);
    if (code !== 0) throw new Error(`${line}: ${stderr}`);
    output += stdout;
  }
  return output;
}

beforeAll(async () => {
  const environment = {
    QUORUMFS_ACCESS_KEY: key.accessKey,
    QUORUMFS_SECRET_KEY: key.secretKey,
    QUORUMFS_BUCKETS: "photos,many",
  };
  cluster = await startCluster({ kind: "machine", environment });
  ({ directory } = cluster);
  const login = await cluster.login(key);
  fs = await cluster.client(login, { timeoutMs: 60_000 });
  await writeFile(join(directory, "login.json"), formatLogin(login), { mode: 0o600 });
  await type("quorumfs context add here --login login.json\nquorumfs context use here");
  expect(JSON.parse(await type("quorumfs context list -o json"))).toMatchObject([
    { current: true, endpoints: cluster.endpoints },
  ]);
});

afterAll(() => cluster?.close());

const textOf = async (name) => Buffer.from((await fs.get(name)).content).toString();

test("the manual's commands work as typed", async () => {
  const manual = await readFile(`${clone}docs/guides/SNAPSHOTS.md`, "utf8");
  const [create, restore, ...others] = [...manual.matchAll(/```sh\n([^`]+)\n```/g)].map(([, block]) => block);
  await fs.put("photos/2026/cat.jpg", "cat");
  await type(create);
  expect(await readFile(join(directory, "cat.jpg"), "utf8")).toBe("cat");
  await fs.put("photos/2026/cat.jpg", "dog");
  expect(await type(restore)).toBe(`changed  2026/cat.jpg\n${"1 file restored, 0 deleted\n".repeat(2)}`);
  expect(await textOf("photos/2026/cat.jpg")).toBe("dog");
  for (const block of others) await type(block);
});

test("a restore that is killed together with the server can be repeated and undone, and copies no content", async () => {
  const chunks = `${directory}/data/datanode/chunks`;
  const storedBytes = () => 1024 * parseInt(execFileSync("du", ["-sk", chunks], { encoding: "utf8" }));
  // A restore changes 32 files at once.
  const putAll = (text) => Promise.all(Array.from({ length: 128 }, (_, at) => fs.put(`many/${at}`, text)));
  const [large, emptyBytes] = [randomBytes(8 * mebibyte), storedBytes()];
  await Promise.all([putAll("old"), fs.put("many/large", large)]);
  await fs.snapshots.create("many", { name: "old" });
  await Promise.all([putAll("new"), fs.delete("many/large")]);
  await using killed = new Program(binary("client"), ["snapshot", "restore", "many", "old", "--yes"], {
    HOME: directory,
    XDG_CONFIG_HOME: directory,
  });
  await killed.said("to undo this");
  await waitUntil("the restore has begun", async () => (await textOf("many/0")) === "old");
  for (const program of [killed, cluster.server]) program.signal("SIGKILL");
  await cluster.restart();

  await fs.snapshots.restore("many", "old");
  expect(await type("quorumfs snapshot diff many old")).toBe("");
  expect(same((await fs.get("many/large")).content, large)).toBe("same");
  expect(Math.round((storedBytes() - emptyBytes) / large.length)).toBe(1);
  expect(await fs.snapshots.restore("many", "undo1-old")).toMatchObject({ restored: 128, deleted: 1, skipped: 0 });
});
