/**
 * Three DataNodes of release 0.9.0, with copies that share their bytes, and the audit log of a fourth that has left. Two
 * files were applied, of which one has a `name`. A drive was noted.
 */
import { existsSync, globSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { compatDirectory, patienceMs } from "./clone.js";
import { quorumfs } from "./command-line.js";
import { auditOf, copies, drivesIn, film, formerNode, makeLinkedStore } from "./make-linked-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { recording } from "./recorded.js";
import { ServerCluster } from "./server-cluster.js";

jest.setTimeout(patienceMs);

const folder = "0.9.0/cluster";
if (recording === "0.9.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeLinkedStore(folder);
}

const old = readExpected(folder);
let directory: string;
let cluster: ServerCluster;

const run = (line: string) => quorumfs(line, { directory, environment: { QUORUMFS_ENDPOINT: cluster.endpoint } });

beforeAll(async () => {
  buildOnce();
  directory = unpackStore(folder);
  cluster = await ServerCluster.start({ directory, nodes: [1, 2, 3] });
});

afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

test("copies still share their bytes, and outlive their original", async () => {
  const files = globSync(join(directory, "datanode-1/**")).map((path) => statSync(path, { throwIfNoEntry: false }));
  const chunks = files.filter((file) => file?.isFile() && file.nlink > 1);
  expect(chunks.map(({ nlink }) => nlink)).toEqual(copies.map(() => copies.length));
  for (const name of copies) {
    expect(film.equals((await cluster.client.get(name)).content)).toBe(true);
    await cluster.client.delete(name);
  }
});

test("the audit log of a node that has left is listed, and passes its check", async () => {
  expect(old.audit.map(({ node }) => node)).toContain(formerNode);
  expect(await auditOf(cluster.client)).toMatchObject(old.audit);
  await run("audit verify");
});

test("a file with a name ends the access that it had granted, and none that the other file had", async () => {
  writeFileSync(
    join(directory, "moved.yaml"),
    'name: shop\nbuckets: []\nkeys: [{ name: till, allow: ["read:files"] }]\n',
  );
  await run("apply moved.yaml");
  const { access, keys } = cluster.client;
  const isPublic = async (bucket: string) =>
    (await access.check({ who: "anonymous", action: "GetObject", resource: `${bucket}/a` })).allowed;
  expect([await isPublic("shop"), await isPublic("blog")]).toEqual([false, true]);
  const enabled = Object.fromEntries((await keys.list()).map((key) => [key.name, key.enabled]));
  expect(enabled).toMatchObject({ till: true, clerk: false, author: true });
});

testOnLinux("a drive that was noted is missed", () => {
  expect(drivesIn(directory).missingAt(join(old.drive, "data"))).toMatchObject({ point: old.drive });
});
