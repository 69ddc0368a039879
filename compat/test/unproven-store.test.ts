/**
 * Two machines of release 0.7.0. One has unproven records, and holes with their ballast. The other encrypts its disk,
 * remembers auto-encryption, and has the default root user. `make-unproven-store.ts` says what is in them.
 */
import { existsSync, readFileSync, rmSync, watch } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildOnce, ClusterSecret, leaksIn } from "@quorumfs/test-support";
import { soakTest } from "@quorumfs/test-support/suite";
import { encryptingCommands, recoveryCommands } from "../0.9.0/store-commands.js";
import { compatDirectory, patienceMs } from "./clone.js";
import { outcomesOf } from "./command-line.js";
import { contentOf } from "./make-mended-store.js";
import { ann, ballastIn, contentsOf, letter, makeUnprovenStore, unproven } from "./make-unproven-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { lostSince, recording } from "./recorded.js";
import { askS3 } from "./s3.js";
import { Site } from "./site.js";
import { allOf } from "./store-checks.js";
import { until } from "./until.js";

jest.setTimeout(patienceMs);

const folder = "0.7.0/machines";
if (recording === "0.7.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeUnprovenStore(folder);
}

let directory: string;
let hadBallast: boolean;
let [main, backup]: Site[] = [];
let secrets: Record<string, string>;
let leaksBefore: string[];

/** The first start encrypts the secrets, which 0.7.0 has left plain. This kills it after so many changes to them. */
async function killFirstStart(site: Site, store: string, changes: number): Promise<"killed" | "ready"> {
  const places = ["", "supernode", "supernode/authority", "supernode/control", "supernode/control-copy"];
  let left = changes;
  const watchers = [...places, "datanode/tls", "s3", "s3/tls"].map((place) =>
    watch(join(store, "backup/_quorumfs", place), () => (left -= 1) === 0 && site.server.signal("SIGKILL")),
  );
  site.launch({ hasDefaultRoot: true });
  try {
    await site.server.said(/^ready /m);
    return "ready";
  } catch (error) {
    if (left > 0) throw error;
    return "killed";
  } finally {
    for (const watcher of watchers) watcher.close();
    await site.server.stop("SIGKILL");
  }
}

beforeAll(async () => {
  buildOnce();
  directory = unpackStore(folder);
  hadBallast = existsSync(ballastIn(directory));
  [main, backup] = await Site.pairIn(directory);
  const secret = readFileSync(join(directory, "backup/_quorumfs/secret"), "utf8").trim();
  const admin = new ClusterSecret(secret, "the store").key.secretKey;
  secrets = { secret, admin, ann: ann.secretKey, "a private key": "PRIVATE KEY" };
  leaksBefore = leaksIn(join(directory, "backup"), secrets);
  // About when the SuperNode's store is half done.
  await killFirstStart(backup, directory, 50);
  await Promise.all([main.start(), backup.start({ hasDefaultRoot: true })]);
});

afterAll(async () => {
  await Promise.all([main.stop(), backup.stop()]);
  rmSync(directory, { recursive: true });
});

test("a store with ballast has every file, and the same ones are deleted or unproven", async () => {
  expect(hadBallast).toBe(true);
  expect(await contentsOf(main.client)).toMatchObject(readExpected(folder));
});

test("once the loss is accepted, the unproven files come back with their attributes", async () => {
  const losses = await allOf(main.client.recovery.report());
  expect(losses.filter(({ isUnproven }) => isUnproven).map(({ name }) => name)).toEqual([
    ".named-keys/record",
    ...unproven,
  ]);
  await until("the status shows the loss", async () => !!(await main.client.nodes())[0].load?.damage.lost);
  await main.client.recovery.finish();
  for (const name of unproven) {
    const { file, content } = await main.client.get(name);
    expect([Buffer.from(content), file.attributes]).toEqual([contentOf(name), { owner: "ann" }]);
  }
  expect(lostSince("unproven-commands.json", await outcomesOf(recoveryCommands, main.place))).toEqual([]);
});

test("a machine that encrypts its disk has its keys, and decrypts its files", async () => {
  expect(await askS3(backup, [`GET /${letter.name}`], ann)).toMatchObject({ status: 200, body: letter.text });
});

test("its default root user, which worked from anywhere, now works only from loopback", async () => {
  expect(await askS3(backup, ["GET /secrets"])).toMatchObject({ status: 200 });
  const forwarded = await askS3(backup, ["GET /secrets", { "X-Forwarded-For": "192.0.2.1" }]);
  expect(forwarded).toMatchObject({ status: 403, body: expect.stringContaining("MINIO_ROOT_USER") });
});

test("an encrypted write can be repeated, but not with other content", async () => {
  const { name, text, requestId } = letter;
  const { version } = (await backup.client.stat(name)).file;
  expect((await backup.client.put(name, text, { requestId })).file.version).toBe(version);
  await expect(backup.client.put(name, "other", { requestId })).rejects.toMatchObject({ code: "invalid_argument" });
});

test("auto-encryption is still on without its flag, until it is ended", async () => {
  const { file } = await backup.client.put("secrets/new", "new");
  expect(file.attributes).toHaveProperty(["s3:envelope"]);
  const outcomes = await outcomesOf(encryptingCommands, backup.place);
  expect(lostSince("unproven-encrypting-commands.json", outcomes)).toEqual([]);
});

test("its disk no longer gives away a secret, although the first start was killed", async () => {
  await backup.stop();
  expect(leaksBefore).toContain("ann in _quorumfs/supernode/control/data.mdb");
  expect(leaksIn(join(directory, "backup"), secrets)).toEqual([]);
});

soakTest(
  "wherever the first start is killed, the next one has all keys and leaves no secret",
  async () => {
    for (let changes = 1, ending = "killed"; ending === "killed"; changes += 4) {
      const store = unpackStore(folder);
      const [, site] = await Site.pairIn(store);
      try {
        ending = await killFirstStart(site, store, changes);
        await site.start({ hasDefaultRoot: true });
        expect(await askS3(site, [`GET /${letter.name}`], ann)).toMatchObject({ status: 200, body: letter.text });
        await site.stop();
        expect({ changes, leaks: leaksIn(join(store, "backup"), secrets) }).toEqual({ changes, leaks: [] });
      } finally {
        await site.stop();
        rmSync(store, { recursive: true });
      }
    }
  },
  20 * 60_000,
);
