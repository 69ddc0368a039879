/**
 * Two sites of release 0.5.0. They have what those of 0.4.0 have, and a rotated named key. The copy has a schedule and
 * a snapshot of its own, and the source has deleted one user and disabled another.
 */
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { failoverCommands } from "../0.9.0/store-commands.js";
import { compatDirectory, patienceMs } from "./clone.js";
import { outcomesOf } from "./command-line.js";
import { answerTo, sessionAt } from "./console.js";
import { root } from "./make-machine-store.js";
import { ann, contentsOf, makeSitesStore, objects } from "./make-sites-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { lostSince, recording } from "./recorded.js";
import { askS3 } from "./s3.js";
import { Site } from "./site.js";
import { until } from "./until.js";

jest.setTimeout(patienceMs);

const folder = "0.5.0/sites";
const schedule = { every: "1d", keep: 7 };
const pairOf = (name: string) => ({ accessKey: name, secretKey: `${name}-password` });
const statusFor = async (site: Site, name: string) =>
  (await askS3(site, ["GET /photos/notes.txt"], pairOf(name))).status;

async function addUser(name: string, sites: { main: Site; backup: Site }): Promise<void> {
  await sites.main.client.keys.create(name, { allow: [], groups: ["staff"], pair: pairOf(name) });
  await until(`${name} has arrived`, async () => (await statusFor(sites.backup, name)) === 200);
}

if (recording === "0.5.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeSitesStore(folder, async (sites) => {
    const keyFile = join(sites.directory, "kms.keys");
    writeFileSync(keyFile, `other:${randomBytes(32).toString("base64")}\n${readFileSync(keyFile, "utf8")}`);
    // The locked snapshot keeps the old version needed, and the command says so.
    await until("the objects are rewrapped", () =>
      sites.main.quorumfs("kms rewrap --kms-key-file kms.keys").then(
        () => true,
        (error) => error.message.includes("keep the old keys"),
      ),
    );
    for (const name of ["deleted", "disabled"]) await addUser(name, sites);
    await sites.backup.client.snapshots.create("photos", { name: "own" });
    await sites.backup.client.sites.schedule("photos", schedule);
    await sites.main.client.keys.delete("deleted");
    await sites.main.quorumfs("key disable disabled");
    await until("both have lost their access", async () => (await statusFor(sites.backup, "disabled")) === 403);
  });
}

const old = readExpected(folder);
let directory: string;
let main: Site;
let backup: Site;

beforeAll(async () => {
  buildOnce();
  directory = unpackStore(folder);
  [main, backup] = await Site.pairIn(directory);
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

  test("has the same peer, role, settings, versions and snapshots", async () => {
    const now = await contentsOf(site.client);
    // The schedule may have taken another one.
    const snapshots = now.snapshots.filter((one) => old[name].snapshots.some((other) => other.name === one.name));
    expect({ ...now, snapshots }).toMatchObject(old[name]);
  });

  test("decrypts objects under both versions of the key", async () => {
    for (const { path, body, read } of objects.filter(({ write }) => write)) {
      for (const bucket of ["photos", "photos--audit"]) {
        expect((await askS3(site, [`GET /${bucket}/${path}`, read])).body).toBe(body);
      }
    }
  });

  test("lets only the remaining user read", async () => {
    const names = [ann.accessKey, "deleted", "disabled"];
    expect(await Promise.all(names.map((user) => statusFor(site, user)))).toEqual([200, 403, 403]);
  });
});

test("new users arrive, and the copy keeps its own snapshot and schedule", async () => {
  await addUser("later", { main, backup });
  expect((await askS3(backup, ["GET /photos--own/notes.txt"])).body).toBe("second");
  expect((await backup.client.buckets.info("photos")).site.schedule).toMatchObject(schedule);
});

test("the console reports the space as it did", async () => {
  const { consoleUrl } = main.server;
  const space = await answerTo(["GET /api/space", await sessionAt(consoleUrl, root)], consoleUrl);
  expect(lostSince("rotated-routes.json", { "GET /api/space": space })).toEqual([]);
});

test("the commands for a failover end as they did, and their JSON has the fields that it had", async () => {
  for (const site of [main, backup]) await site.quorumfs(`context add ${site.name} --login ${site.loginFile}`);
  expect(lostSince("rotated-commands.json", await outcomesOf(failoverCommands, main.place))).toEqual([]);
});
