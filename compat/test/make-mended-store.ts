/** Writes `store.tar.gz` and `expected.json` for `mended-store.test.ts`: see compat/README.md. */
import { createHash, randomBytes } from "node:crypto";
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { expect } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { readDamagedStore } from "@quorumfs/storage";
import { pageBytes, smallVolume } from "@quorumfs/test-support/disks";
import { packStore, told } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { Site } from "./site.js";
import { allOf } from "./store-checks.js";
import { until } from "./until.js";

export const numbered = (start: string, length: number) =>
  Array.from({ length }, (_, index) => `${start}-${String(index).padStart(3, "0")}`);

/** Their records fill several leaves. */
const notes = numbered("notes/note", 200);
/** Only a store of more than 32 MiB is mended. */
const bulk = numbered("bulk/file", 360);
/** If these were half of the store, it would be copied instead of getting holes. */
export const deleted = bulk.filter((_, index) => index % 3 === 0);

export const contentOf = (name: string) => Buffer.alloc(name.startsWith("bulk/") ? 120 * 1024 : 100, `${name} `);
export const sha256Of = (content: Uint8Array | string) => createHash("sha256").update(content).digest("hex");

export const recordsIn = (directory: string) => join(directory, "main/_quorumfs/datanode/records");

/** How much of the DataNode's tables takes no space on the disk. */
export function holeBytesIn(directory: string): number {
  const { size, blocks } = statSync(join(recordsIn(directory), "data.mdb"));
  return size - blocks * 512;
}

/** For each name, the file's version and the hash of its content, or the code of the error. */
export async function outcomesOfReads(client: QuorumFs, names: readonly string[]) {
  const outcomes = {};
  for (const name of names) {
    outcomes[name] = await client.get(name).then(
      ({ file, content }) => `${file.version} ${sha256Of(content)}`,
      (error) => error.code,
    );
  }
  return outcomes;
}

export async function contentsOf(client: QuorumFs) {
  const { clusterId, buckets } = await client.status();
  const settings = {};
  for (const { name } of buckets) settings[name] = (await client.buckets.settings(name)).settings;
  const encrypted = await allOf(client.list("secrets"));
  const reads = await outcomesOfReads(client, [...notes, ...bulk, ...encrypted.map(({ name }) => name)]);
  return told({ clusterId, settings, encrypted, losses: await allOf(client.recovery.report()), reads });
}

/** Needs the right to mount a tmpfs, since a DataNode punches holes only if its volume is short of room. */
export async function makeMendedStore(folder: string): Promise<void> {
  const volume = smallVolume({ bytes: 160 * 2 ** 20 });
  const directory = join(volume.path, "store");
  mkdirSync(directory);
  const keys = ["main", "other"].map((name) => `${name}:${randomBytes(32).toString("base64")}\n`);
  writeFileSync(join(directory, "kms.keys"), keys.join(""), { mode: 0o600 });
  const [site] = await Site.pairIn(directory);
  try {
    await site.start();
    await site.client.buckets.create("notes");
    await site.client.buckets.create("bulk");
    await site.client.buckets.setSettings("bulk", { policyMeaning: "minio" });
    for (const name of [...notes, ...bulk]) await site.client.put(name, contentOf(name));
    await site.stop();

    destroyLeafOf("note-100", directory);
    await site.start();
    await site.client.get("notes/note-100").catch(() => undefined);
    await until("the store is mended", () => logsIn(directory).includes("store.mended"));
    await until("the loss is reported", async () => (await allOf(site.client.recovery.report())).length > 0);

    await encryptFiles(site, directory);
    for (const name of deleted) await site.client.delete(name);
    await until("holes are punched", () => logsIn(directory).includes("store.space-returned"));
    const contents = await contentsOf(site.client);
    await site.stop();

    expect(logsIn(directory)).not.toMatch(/store\.(rebuilding|shrunk)/);
    writeRecorded(folder, "expected.json", { holeBytes: holeBytesIn(directory), ...contents });
    packStore(directory, folder);
  } finally {
    await site.stop();
    volume.remove();
  }
}

/** Zeroes the leaf that has the record of this file. */
function destroyLeafOf(path: string, directory: string): void {
  using store = readDamagedStore({ directory: recordsIn(directory) });
  const { location } = [...store.table("records").rows()].find(({ key }) => key.includes(path));
  const file = openSync(join(recordsIn(directory), "data.mdb"), "r+");
  writeSync(file, Buffer.alloc(pageBytes), 0, pageBytes, location.leaf * pageBytes);
  closeSync(file);
}

export function logsIn(directory: string): string {
  const entries = readdirSync(join(directory, "main/_quorumfs/logs"), { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  return files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), "utf8")).join("");
}

/** What each file in the bucket `secrets` holds. The large ones are just too large for a record. */
export const secrets = {
  small: "by the SDK",
  "sse-s3": "under the default key",
  large: "large ".repeat(22_000),
  appended: `${"large ".repeat(22_000)}and more`,
  parts: "part ".repeat(2 * 13_200),
  letter: "by the command line\n",
};

async function encryptFiles(site: Site, directory: string): Promise<void> {
  const { client } = site;
  await client.buckets.create("secrets");
  await client.buckets.setSettings("secrets", { encryption: "aws:kms:other" });
  await client.put("secrets/small", secrets.small);
  await client.put("secrets/sse-s3", secrets["sse-s3"], { encryption: "AES256" });
  for (const path of ["large", "appended"]) await client.put(`secrets/${path}`, secrets.large);
  await client.append("secrets/appended", "and more");
  const upload = { uploadId: randomBytes(16).toString("hex"), dataKey: randomBytes(32) };
  const content = Buffer.from(secrets.parts.slice(secrets.parts.length / 2));
  const parts = await Promise.all(
    [1, 2].map((number) => client.uploads.part("secrets/parts", { ...upload, number, content })),
  );
  await client.uploads.complete("secrets/parts", { ...upload, parts });
  writeFileSync(join(directory, "letter.txt"), secrets.letter);
  await site.quorumfs("put letter.txt secrets/letter");
}
