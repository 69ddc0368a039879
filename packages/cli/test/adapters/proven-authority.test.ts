import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { connectAsBefore } from "../../src/adapters/local-server.js";
import { ProvenAuthority } from "../../src/adapters/proven-authority.js";

const endpoint = "127.0.0.1:1";
const key = { accessKey: "root", secretKey: "a-long-password" };
const login = { endpoints: [endpoint], clusterId: "c1", authority: "BEGIN\nof c1\nEND\n", key };
let home: Awaited<ReturnType<typeof temporaryDirectory>>;

beforeEach(async () => void (home = await temporaryDirectory("quorumfs-test-")));
afterEach(() => home.remove());

test("an authority that was changed in the file is not trusted", async () => {
  const proven = new ProvenAuthority(endpoint, { XDG_CACHE_HOME: home.path });
  await proven.remember(login, key);
  expect(await proven.recall(async () => key)).toEqual(login);
  const path = join(home.path, "quorumfs", readdirSync(join(home.path, "quorumfs"))[0]);
  writeFileSync(path, readFileSync(path, "utf8").replace("of c1", "of c2"));
  expect(await proven.recall(async () => key)).toBeUndefined();
});

test("the password alone does not fit the file, and without an id of the boot nothing is stored", async () => {
  const bootIdFile = join(home.path, "boot_id");
  const proven = new ProvenAuthority(endpoint, { XDG_CACHE_HOME: home.path }, bootIdFile);
  await proven.remember(login, key);
  expect(existsSync(join(home.path, "quorumfs"))).toBe(false);
  writeFileSync(bootIdFile, "one boot");
  await proven.remember(login, key);
  expect(await proven.recall(async () => key)).toEqual(login);
  writeFileSync(bootIdFile, "another boot");
  expect(await proven.recall(async () => key)).toBeUndefined();
});

test("beside a server that encrypts, nothing is stored", async () => {
  const environment = { XDG_CACHE_HOME: home.path, QUORUMFS_ENCRYPT_WITH: "key-file" };
  await new ProvenAuthority(endpoint, environment).remember(login, key);
  expect(existsSync(join(home.path, "quorumfs"))).toBe(false);
});

test("once another cluster has the address, the earlier one is tried only once", async () => {
  const environment = { XDG_CACHE_HOME: home.path, MINIO_ROOT_USER: key.accessKey, MINIO_ROOT_PASSWORD: key.secretKey };
  await new ProvenAuthority(endpoint, environment).remember(login, key);
  const tried = [];
  const attempt = () =>
    connectAsBefore({ endpoints: [endpoint] }, environment, async (earlier) => {
      tried.push(earlier);
      throw new Error("unable to verify the first certificate");
    });
  expect([await attempt(), await attempt()]).toEqual([undefined, undefined]);
  expect(tried).toEqual([login]);
});
