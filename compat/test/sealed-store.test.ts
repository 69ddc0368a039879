/**
 * Two sites of release 0.8.0. They have what those of 0.4.0 have. The source has three disks and a default scheme. The
 * copy encrypts its secrets and its SuperNode's store. `make-sealed-store.ts` says what else is in them.
 */
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { sealedCommands } from "../0.9.0/store-commands.js";
import { compatDirectory, patienceMs } from "./clone.js";
import { outcomesOf, quorumfs } from "./command-line.js";
import { film, letter, makeSealedStore, pairOf, threeDisks } from "./make-sealed-store.js";
import { contentsOf, objects } from "./make-sites-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { lostSince, recording } from "./recorded.js";
import { askS3 } from "./s3.js";
import { Site } from "./site.js";

jest.setTimeout(patienceMs);

const folder = "0.8.0/sites";
if (recording === "0.8.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeSealedStore(folder);
}

const old = readExpected(folder);
let directory: string;
let main: Site;
let backup: Site;

beforeAll(async () => {
  buildOnce();
  directory = unpackStore(folder);
  [main, backup] = await Site.pairIn(directory, threeDisks);
});

afterAll(async () => {
  await Promise.all([main.stop(), backup.stop()]);
  rmSync(directory, { recursive: true });
});

// The copy starts first, so that what it has comes from its own store.
describe.each(["backup", "main"])("site %s", (name) => {
  let site: Site;

  beforeAll(async () => {
    site = { main, backup }[name];
    await site.start();
  });

  test("has the same peer, role, settings, versions and snapshot", async () => {
    expect(await contentsOf(site.client)).toMatchObject(old[name]);
  });

  test("has the content of each object", async () => {
    for (const { path, body, read } of objects) {
      expect((await askS3(site, [`GET /photos--audit/${path}`, read])).body).toBe(body);
    }
  });
});

test("a coded file is whole, and a new bucket gets the default scheme", async () => {
  expect(film.equals((await main.client.get("films/coded")).content)).toBe(true);
  expect((await main.client.buckets.create("later")).store).toMatchObject({ scheme: "2+1" });
});

test("a file has its mode, and its encrypted replica still counts as a copy of it", async () => {
  await backup.quorumfs("get -p letters/script fetched");
  expect(statSync(join(directory, "fetched")).mode & 0o777).toBe(0o700);
  const { version } = (await backup.client.stat("secrets/script")).file;
  await backup.quorumfs("replicate letters secrets --once --overwrite --allow-exposure --state-file second.json");
  expect((await backup.client.stat("secrets/script")).file.version).toBe(version);
});

test.each([
  ["a rule for a folder's name", "team", ["letters/team", "letters/team/a"], "letters/team-secret"],
  ["a public access block", "anonymous", ["open/a"], "secrets/script"],
  ["the closing of a restored bucket", "outsider", ["open/a"], "closed/script"],
  ["the Deny of the other site", "outsider", ["notes/a"], "notes/private/a"],
])("%s still holds", async (_what, who, allowed, denied) => {
  const check = (resource: string) => backup.client.access.check({ who, action: "GetObject", resource });
  for (const resource of allowed) expect(await check(resource)).toMatchObject({ allowed: true });
  expect(await check(denied)).toMatchObject({ allowed: false });
});

test("a password for loopback works only from there", async () => {
  const ask = (headers = {}) => askS3(backup, ["GET /letters/sealed", headers], pairOf("local"));
  expect(await ask()).toMatchObject({ status: 200, body: letter });
  expect(await ask({ "X-Forwarded-For": "192.0.2.1" })).toMatchObject({ status: 403 });
});

test("the cluster remembers who has made a key", async () => {
  expect((await backup.client.keys.revoke("maker")).made).toMatchObject({ disabled: ["by-maker"] });
});

test("a backup with sealed content is restored", async () => {
  await backup.quorumfs("backup restore ./sealed letters --to restored --secrets-key backup.key --allow-exposure");
  const { body, headers } = await askS3(backup, ["GET /restored/sealed"]);
  expect([body, headers["x-amz-server-side-encryption"]]).toEqual([letter, "AES256"]);
});

test("a backup that is not whole still says so, and holds back the file whose tags it lacks", async () => {
  const { stdout } = await quorumfs("backup list ./partial -o json", backup.place);
  expect(JSON.parse(stdout)).toMatchObject([{ unreadable: 1, live: [{ bucket: "letters" }] }]);
  const restore = "backup restore ./partial letters --secrets-key backup.key";
  await backup.client.delete("letters/tagged");
  await expect(backup.quorumfs(restore)).rejects.toThrow("--allow-exposure");
});

test("the commands for encrypted secrets end as they did, and their JSON has the fields that it had", async () => {
  expect(lostSince("sealed-commands.json", await outcomesOf(sealedCommands, backup.place))).toEqual([]);
  expect(readFileSync(join(directory, "letter.txt"), "utf8")).toBe(letter);
});
