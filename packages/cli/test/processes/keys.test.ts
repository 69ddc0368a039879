import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
});

afterAll(() => cluster.close());

function key(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  return runInProcess(["key", ...args], { QUORUMFS_ENDPOINT: cluster.endpoints.join(","), ...environment });
}

interface Created {
  readonly accessKey: string;
  readonly secretKey: string;
}

test("a key's secret is shown when it is created or rotated, and never again", async () => {
  const created = await key(["create", "ci", "--allow", "read,write:files/ci/", "--allow", "list:files", "-o", "json"]);
  const first = JSON.parse(created.stdout) as Created;
  expect(first).toMatchObject({
    name: "ci",
    accessKey: expect.stringMatching(/^QFS[A-Z2-7]{17}$/),
    secretKey: expect.stringMatching(/^[A-Za-z0-9]{40}$/),
    allow: ["read,write:files/ci/", "list:files"],
  });
  const rotated = await key(["rotate", "ci", "--grace", "1h"]);
  expect(rotated.stdout).toMatch(/^ci\n {2}access key +QFS\w{17}\n {2}secret key +\w{40}\n {2}allowed +read,write/);
  expect(rotated.stderr).toMatch(/not shown again/);
  expect(rotated.stderr).toMatch(/old secret works until 20/);
  const secrets = [first.secretKey, /secret key +(\w+)/.exec(rotated.stdout)?.[1] ?? "none"];
  expect(await key(["disable", "ci"])).toMatchObject({ code: 0, stdout: "access key ci disabled\n" });
  expect(await key(["enable", "ci"])).toMatchObject({ code: 0, stdout: "access key ci enabled\n" });
  const shown = [await key(["list"]), await key(["list", "-o", "json"])].map(({ stdout }) => stdout).join();
  expect(shown).toMatch(/ci +QFS\w+ +enabled .*\nci +QFS\w+ +until 20/);
  for (const secret of secrets) expect(shown).not.toContain(secret);
  expect(await key(["delete", "ci"])).toMatchObject({ code: 0 });
  expect(await key(["delete", "ci"])).toMatchObject({ code: 3, stderr: expect.stringContaining("quorumfs key list") });
});

test("an imported key pair takes its secret from the environment or a file, and does not print it", async () => {
  const create = ["create", "old", "--allow", "all:*", "--access-key", "minio"];
  const secret = "a secret from before";
  expect(await key(create)).toMatchObject({ code: 2, stderr: expect.stringContaining("set AWS_SECRET_ACCESS_KEY") });
  const made = await key(create, { AWS_SECRET_ACCESS_KEY: secret });
  expect(made).toMatchObject({ code: 0, stdout: expect.stringContaining("minio"), stderr: "" });
  expect(made.stdout).not.toContain(secret);
  const file = join(cluster.dataDir, "secret");
  await writeFile(file, `${secret}\n`);
  await key(["delete", "old"]);
  expect(await key([...create, "--secret-key-file", file])).toMatchObject({ code: 0 });
  for await (const { credentials } of (await cluster.client()).keys.watch()) {
    expect(credentials).toMatchObject([{ accessKey: "minio", secretKey: secret }]);
    break;
  }
  const typed = await key([...create, "--secret-key", secret]);
  expect(typed).toMatchObject({ code: 2, stderr: expect.stringContaining("secret-key") });
  expect(typed.stderr).not.toContain(secret);
});

test.each([
  [["create", "ci"], "allow"],
  [
    ["create", "ci", "--allow", "raed:files"],
    "use read, write, delete, list, admin, purge, bypass, observe, operate or all",
  ],
  [["create", "anonymous", "--allow", "write:files"], "only be allowed to read and list"],
  [["rotate", "ci", "--grace", "24"], "is not a duration"],
])("%j is refused with advice", async (args, advice) => {
  expect(await key(args)).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining(advice) });
});
