/**
 * One machine of release 0.6.0. Its store was mended after a bad leaf, has holes where files were deleted, and holds
 * files that the SDK and the command line have encrypted. `make-mended-store.ts` says what is in it.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { machineCommands } from "../0.9.0/store-commands.js";
import { compatDirectory, patienceMs } from "./clone.js";
import { outcomesOf } from "./command-line.js";
import {
  contentOf,
  contentsOf,
  deleted,
  holeBytesIn,
  makeMendedStore,
  outcomesOfReads,
  secrets,
  sha256Of,
} from "./make-mended-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { lostSince, recording } from "./recorded.js";
import { askS3 } from "./s3.js";
import { Site } from "./site.js";
import { allOf } from "./store-checks.js";

jest.setTimeout(patienceMs);

const folder = "0.6.0/machine";
if (recording === "0.6.0" && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeMendedStore(folder);
}

const { holeBytes, ...old } = readExpected(folder);
const lost = Object.keys(old.reads).filter((name) => old.reads[name] === "corrupt");
let directory: string;
let unpackedHoleBytes: number;
let site: Site;

beforeAll(async () => {
  buildOnce();
  directory = unpackStore(folder);
  unpackedHoleBytes = holeBytesIn(directory);
  [site] = await Site.pairIn(directory);
  await site.start();
});

afterAll(async () => {
  await site.stop();
  rmSync(directory, { recursive: true });
});

test("the unpacked store has its holes", () => {
  // A file system with larger blocks keeps their edges.
  expect(unpackedHoleBytes).toBeGreaterThan(holeBytes / 2);
});

test("every file has its version and content, and the same ones are deleted or lost", async () => {
  expect(await contentsOf(site.client)).toMatchObject(old);
});

test("what was lost is not taken for absent", async () => {
  expect(lost).toContain("notes/note-100");
  const corrupt = { code: "corrupt" };
  await expect(site.client.put("notes/note-100", "new", { ifAbsent: true })).rejects.toMatchObject(corrupt);
  await expect(allOf(site.client.list("notes"))).rejects.toMatchObject(corrupt);
  expect(await askS3(site, ["GET /notes/note-100"])).toMatchObject({ status: 500 });
});

test("the SDK and the gateway decrypt what clients have encrypted", async () => {
  for (const [path, text] of Object.entries(secrets)) {
    const name = `secrets/${path}`;
    const stored = Buffer.from((await site.client.get(name, { ciphertext: true })).content);
    expect([name, stored.includes(text.slice(0, 10))]).toEqual([name, false]);
    expect(Buffer.from((await site.client.get(name)).content).toString()).toBe(text);
    expect((await askS3(site, [`GET /${name}`])).body).toBe(text);
  }
});

test("commands on encrypted and lost files end as they did, and their JSON has the fields that it had", async () => {
  expect(lostSince("mended-commands.json", await outcomesOf(machineCommands, site.place))).toEqual([]);
});

test("it writes into its holes, over a lost file and after an encrypted one, and has all after a restart", async () => {
  const written = {};
  for (const name of [...deleted, "notes/note-100"]) {
    const { file } = await site.client.put(name, contentOf(name));
    written[name] = `${file.version} ${sha256Of(contentOf(name))}`;
  }
  const { file } = await site.client.append("secrets/appended", " again");
  written["secrets/appended"] = `${file.version} ${sha256Of(`${secrets.appended} again`)}`;
  await site.stop();
  expect(holeBytesIn(directory)).toBeLessThan(unpackedHoleBytes);
  await site.start();
  expect(await outcomesOfReads(site.client, Object.keys(old.reads))).toEqual({ ...old.reads, ...written });
});

test("once the loss is accepted, the remaining files are listed", async () => {
  await site.client.recovery.finish();
  const notes = Object.keys(old.reads).filter((name) => name.startsWith("notes/"));
  const listed = await allOf(site.client.list("notes"));
  expect(listed.map(({ name }) => name)).toEqual(
    notes.filter((name) => name === "notes/note-100" || !lost.includes(name)),
  );
  expect(await allOf(site.client.recovery.report())).toEqual([]);
});
