/** While versioning is suspended, each write and each delete removes a file's null version. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { askJson } from "@quorumfs/test-support/console-requests";

let cluster: Cluster;
let fs: QuorumFs;

const post = (path: string, body: object) => askJson(cluster.consoleUrl, `/api/files/${path}`, "POST", body);
const paths = ["plain", "replaced", "deleted", "versioned", "missing"];
const atRisk = async () => (await post("null-versions", { bucket: "files", paths })).json;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, console: true });
  fs = await cluster.client();
  for (const path of ["plain", "replaced", "deleted"]) await fs.put(`files/${path}`, "old");
  await fs.buckets.setSettings("files", { versioning: "enabled" });
  for (const path of ["replaced", "versioned"]) await fs.put(`files/${path}`, "the newer one");
  await fs.delete("files/deleted");
});

afterAll(() => cluster.close());

test("the versions at risk are named, whether or not they are current, and only while it is suspended", async () => {
  expect(await atRisk()).toEqual({ isSuspended: false, versions: [], failures: [] });
  await fs.buckets.setSettings("files", { versioning: "suspended" });
  const { versions, failures } = await atRisk();
  expect(failures).toEqual([]);
  expect(versions.map(({ path, size, isLatest }) => [path, size, isLatest]).sort()).toEqual([
    ["deleted", 3, false],
    ["plain", 3, true],
    ["replaced", 3, false],
  ]);
});

test("a path that cannot be checked is reported, and does not hide the others", async () => {
  const { json } = await post("null-versions", { bucket: "files", paths: ["x".repeat(2000), "plain"] });
  expect(json).toMatchObject({ versions: [{ path: "plain" }], failures: [{ code: "invalid_argument" }] });
});

test("an edit of metadata loses no version", async () => {
  const { version, versionId } = (await fs.stat("files/replaced")).file;
  const metadata = [{ name: "owner", value: "anna" }];
  expect((await post("metadata?bucket=files&path=replaced", { version, metadata })).status).toBe(204);
  expect((await fs.stat("files/replaced")).file).toMatchObject({ versionId, attributes: { owner: "anna" } });
  expect(Buffer.from((await fs.get("files/replaced", { versionId: "null" })).content).toString()).toBe("old");
});

test("an edit of metadata keeps that of a numbered version if no null version is at risk", async () => {
  const { version, versionId } = (await fs.stat("files/versioned")).file;
  const metadata = [{ name: "owner", value: "anna" }];
  expect((await post("metadata?bucket=files&path=versioned", { version, metadata })).status).toBe(204);
  expect((await fs.stat("files/versioned", { versionId })).file.attributes.owner).toBeUndefined();
  await fs.delete("files/versioned");
});

test("a delete leaves only a marker as the null version, so nothing is at risk afterwards", async () => {
  await fs.delete("files/replaced");
  const { versions, failures } = await atRisk();
  expect([versions.map(({ path }) => path).sort(), failures]).toEqual([["deleted", "plain"], []]);
});
