/**
 * Two single machines of release 0.4.0, one the second site of the other: objects under named keys, a locked snapshot
 * and spare records. `make-sites-store.ts` says what is in them.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { accountRequests, snapshotRequests } from "../0.9.0/routes.js";
import { siteS3Requests } from "../0.9.0/s3-requests.js";
import { salvageCommand, siteCommands, snapshotCommands } from "../0.9.0/store-commands.js";
import { compatDirectory, patienceMs } from "./clone.js";
import { outcomeOf, outcomesOf, run } from "./command-line.js";
import { answerTo, metricsAt, sessionAt } from "./console.js";
import { root } from "./make-machine-store.js";
import { ann, contentsOf, large, makeSitesStore, objects } from "./make-sites-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { lostSince, recording } from "./recorded.js";
import { askS3, shapeOfS3 } from "./s3.js";
import { Site } from "./site.js";
import { until } from "./until.js";

jest.setTimeout(patienceMs);

const folder = "0.4.0/sites";
if (recording === "0.4.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeSitesStore(folder);
}

const old = readExpected(folder);
let directory: string;
let main: Site;
let backup: Site;

function useFreshStore(): void {
  beforeAll(async () => {
    buildOnce();
    directory = unpackStore(folder);
    [main, backup] = await Site.pairIn(directory);
  });

  afterAll(async () => {
    await Promise.all([main.stop(), backup.stop()]);
    rmSync(directory, { recursive: true });
  });
}

const textAt = async (site: Site, name: string, headers = {}) => (await askS3(site, [`GET /${name}`, headers])).body;

describe("with both sites", () => {
  useFreshStore();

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

    test("decrypts each object, in the bucket and in its snapshot", async () => {
      for (const { path, body, write, read } of objects) {
        expect(await textAt(site, `photos--audit/${path}`, read)).toBe(body);
        if (write) expect(await textAt(site, `photos/${path}`, read)).toBe(body);
      }
    });

    test("lets its user read, and nobody delete the locked snapshot", async () => {
      expect(await askS3(site, ["GET /photos/notes.txt"], ann)).toMatchObject({ body: "second" });
      await expect(site.client.snapshots.delete("photos", "audit")).rejects.toThrow("locked");
    });
  });

  test("the copy is still read-only, and gets what it has missed and what is new", async () => {
    await expect(backup.client.put("photos/new", "refused")).rejects.toThrow("read-only");
    await main.client.put("photos/new", "new");
    await until("both files have arrived", () =>
      Promise.all(["missed", "new"].map((path) => backup.client.stat(`photos/${path}`))),
    );
  });

  test("the upgrade narrows the sites' keys and confines the user, and new users still arrive", async () => {
    const keyAt = async (site: Site, start: string) =>
      (await site.client.keys.list()).find(({ name }) => name.startsWith(start));
    await main.client.keys.create("later", { allow: ["read:photos"] });
    await until("the user has arrived", () => keyAt(backup, "later"));
    expect((await keyAt(backup, "ann")).policies).toEqual(["from-site-main"]);
    expect((await keyAt(backup, "site-")).allow).toEqual([]);
    expect((await keyAt(main, "site-")).allow.filter((rule) => !rule.includes(":."))).toEqual(["read,list:photos"]);
  });

  test("a bucket's default key still applies, and its backup is restored", async () => {
    const { headers } = await askS3(main, ["PUT /secrets/new", {}, "new"]);
    expect(headers["x-amz-server-side-encryption-aws-kms-key-id"]).toContain("other");
    await main.quorumfs("backup restore ./saved secrets --to restored");
    for (const bucket of ["secrets", "restored"]) expect(await textAt(main, `${bucket}/parts`)).toBe("in parts");
  });

  test("the commands for snapshots end as they did, and their JSON has the fields that it had", async () => {
    writeFileSync(join(directory, "notes.txt"), "Bring milk.\n");
    expect(lostSince("sites-main-commands.json", await outcomesOf(snapshotCommands, main.place))).toEqual([]);
  });

  test("the console and S3 answer as they did", async () => {
    const { consoleUrl } = main.server;
    const now = {};
    for (const [key, own] of [
      [root, snapshotRequests],
      [ann, accountRequests],
    ]) {
      const session = await sessionAt(consoleUrl, key);
      for (const [route, , body] of own) now[route] = await answerTo([route, session, body], consoleUrl);
    }
    for (const request of siteS3Requests) now[request[0]] = shapeOfS3(await askS3(main, request));
    expect(lostSince("sites-routes.json", now)).toEqual([]);
  });

  test("MinIO's metrics are served, with their types", async () => {
    const now = await metricsAt(`http://${main.s3Address}`, "/minio/v2/metrics/cluster");
    expect(lostSince("sites-metrics.json", now)).toEqual([]);
  });

  test("the commands for sites end as they did, and their JSON has the fields that it had", async () => {
    for (const site of [main, backup]) await site.quorumfs(`context add ${site.name} --login ${site.loginFile}`);
    const now = await outcomesOf(siteCommands, main.place);
    expect(lostSince("sites-commands.json", now)).toEqual([]);
  });
});

describe("after a disaster", () => {
  useFreshStore();

  test("files are salvaged from the encrypted disk", async () => {
    const ended = await run(salvageCommand.split(" "), { directory });
    expect(lostSince("sites-salvage.json", { [salvageCommand]: outcomeOf(ended) })).toEqual([]);
    expect(readFileSync(join(directory, "rescued/photos/large"), "utf8")).toBe(large);
  });

  test("large files come back from the spare records", async () => {
    rmSync(join(directory, "main/_quorumfs/datanode/records"), { recursive: true });
    await main.start();
    for (const path of ["large", "kms-large"]) expect(await textAt(main, `photos/${path}`)).toBe(large);
  });
});
