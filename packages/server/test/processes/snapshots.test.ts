/** Snapshots on a single machine, with the manual's commands and other people's programs. */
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
import { describeWith } from "@quorumfs/test-support/needs";
import { S3Program } from "@quorumfs/test-support/s3";
import { soakTest } from "@quorumfs/test-support/suite";

jest.setTimeout(buildTimeoutMs);

const key = { accessKey: "app", secretKey: "change-this-secret" };
let cluster, directory, fs, s3Address;

const launch = (line) =>
  new Program(binary("client"), line.split(/ +/).slice(1), { HOME: directory, XDG_CONFIG_HOME: directory }, directory);

async function type(block) {
  let output = "";
  for (const line of block.split("\n")) {
    const program = launch(line.replace(/ +#.*/, ""));
    if ((await program.ended).code !== 0) throw new Error(`${line}: ${program.stderr}`);
    output += program.stdout;
  }
  return output;
}

beforeAll(async () => {
  const environment = {
    QUORUMFS_ACCESS_KEY: key.accessKey,
    QUORUMFS_SECRET_KEY: key.secretKey,
    QUORUMFS_BUCKETS: "photos,many,restic,vault",
  };
  cluster = await startCluster({ kind: "machine", environment });
  ({ directory } = cluster);
  s3Address = new URL(cluster.s3Url).host;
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
  const manual = await readFile(`${clone}docs/SNAPSHOTS.md`, "utf8");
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
  const putAll = (text) => Promise.all(Array.from({ length: 300 }, (_, at) => fs.put(`many/${at}`, text)));
  const [large, emptyBytes] = [randomBytes(64 * mebibyte), storedBytes()];
  await Promise.all([putAll("old"), fs.put("many/large", large)]);
  await fs.snapshots.create("many", { name: "old" });
  await Promise.all([putAll("new"), fs.delete("many/large")]);
  await using killed = launch("quorumfs snapshot restore many old --yes");
  await killed.said("to undo this");
  await waitUntil("the restore has begun", async () => (await textOf("many/0")) === "old");
  for (const program of [killed, cluster.server]) program.signal("SIGKILL");
  await cluster.restart();

  await fs.snapshots.restore("many", "old");
  expect(await type("quorumfs snapshot diff many old")).toBe("");
  expect(same((await fs.get("many/large")).content, large)).toBe("same");
  expect(Math.round((storedBytes() - emptyBytes) / large.length)).toBe(1);
  expect(await fs.snapshots.restore("many", "undo1-old")).toMatchObject({ restored: 300, deleted: 1, skipped: 0 });
});

describeWith("restic")("restic", () => {
  // The gateway's integration tests check snapshots under load with a client of their own.
  soakTest("a repository passes its check in each state that snapshots have caught during backups", async () => {
    const program = new S3Program({ directory, adminKey: key }, "restic", {
      environment: { RESTIC_PASSWORD: "of this test" },
    });
    const restic = (bucket, ...args) => program.run("--repo", `s3:http://${s3Address}/${bucket}`, ...args);
    const backUp = async () => {
      await writeFile(join(directory, "saved"), randomBytes(20 * mebibyte));
      await restic("restic", "backup", join(directory, "saved"));
    };
    await restic("restic", "init");
    let isDone = false;
    const backups = backUp()
      .then(backUp)
      .finally(() => (isDone = true));
    const states = new Map();
    for (let number = 0; !isDone; number += 1) {
      const { name, readAs } = await fs.snapshots.create("restic", { name: `s${number}` });
      let state = "";
      for await (const { path } of fs.list(readAs)) state += `${path} `;
      // restic holds a lock while it writes.
      if (/data\/.*locks\//.test(state) && !states.has(state)) states.set(state, readAs);
      else await fs.snapshots.delete("restic", name);
    }
    await backups;
    expect(states.size).toBeGreaterThan(0);
    for (const bucket of states.values())
      expect(await restic(bucket, "check", "--read-data", "--no-lock")).toContain("no errors were found");
  });
});

describeWith("mc")("mc", () => {
  // The command line's snapshot-commands.test.ts checks the same rule.
  soakTest("a locked snapshot survives the forced removal of its bucket", async () => {
    const environment = { MC_HOST_q: `http://${key.accessKey}:${key.secretKey}@${s3Address}` };
    const mc = new S3Program({ directory, adminKey: key }, "mc", { environment });
    await fs.put("vault/a", "kept");
    await fs.snapshots.create("vault", { name: "locked", lockedUntil: new Date(Date.now() + 3_600_000) });
    await expect(mc.run("rb", "--force", "q/vault")).rejects.toThrow("Failed to remove");
    await expect(fs.stat("vault/a")).rejects.toMatchObject({ code: "not_found" });
    await expect(mc.run("rb", "--force", "q/vault--locked")).rejects.toThrow();
    expect(await mc.run("cat", "q/vault--locked/a")).toBe("kept");
  });
});
