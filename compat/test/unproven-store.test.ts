/**
 * Two machines of release 0.7.0. One has unproven records, and holes with their ballast. The other encrypts its disk,
 * remembers auto-encryption, and has the default root user. `make-unproven-store.ts` says what is in them.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { encryptingCommands, recoveryCommands } from "../0.7.0/commands.js";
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

beforeAll(async () => {
  buildOnce();
  directory = unpackStore(folder);
  hadBallast = existsSync(ballastIn(directory));
  [main, backup] = await Site.pairIn(directory);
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
