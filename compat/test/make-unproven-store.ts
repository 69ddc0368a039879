/** Writes `store.tar.gz` and `expected.json` for `unproven-store.test.ts`: see compat/README.md. */
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { QuorumFs } from "@quorumfs/client";
import { pageBytes, smallVolume } from "@quorumfs/test-support/disks";
import { contentOf, logsIn, numbered, outcomesOfReads, recordsIn } from "./make-mended-store.js";
import { packStore, told } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { Site } from "./site.js";
import { allOf } from "./store-checks.js";
import { until } from "./until.js";

export const unproven = numbered("notes/note", 10);
const bulk = numbered("bulk/file", 360);

/** On the machine `backup`: a key, and a write that can be repeated. */
export const ann = { accessKey: "ann", secretKey: "ann-password" };
export const letter = {
  name: "secrets/letter",
  text: "under auto-encryption",
  requestId: "0123456789abcdef".repeat(2),
};

export const ballastIn = (directory: string) => join(recordsIn(directory), "ballast");

export async function contentsOf(client: QuorumFs) {
  const reads = await outcomesOfReads(client, [...unproven, ...bulk]);
  return told({ clusterId: (await client.status()).clusterId, losses: await allOf(client.recovery.report()), reads });
}

/** Needs the right to mount a tmpfs, since a DataNode punches holes only if its volume is short of room. */
export async function makeUnprovenStore(folder: string): Promise<void> {
  const volume = smallVolume({ bytes: 160 * 2 ** 20 });
  const directory = join(volume.path, "store");
  mkdirSync(directory);
  const keys = ["main", "other"].map((name) => `${name}:${randomBytes(32).toString("base64")}\n`);
  writeFileSync(join(directory, "kms.keys"), keys.join(""), { mode: 0o600 });
  writeFileSync(join(directory, "node.key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  writeFileSync(join(directory, "letter.txt"), letter.text);
  const [main, backup] = await Site.pairIn(directory);
  try {
    await fillEncrypted(backup);
    writeRecorded(folder, "expected.json", await fillDamaged(main, directory));
    writeFileSync(ballastIn(directory), Buffer.alloc(statSync(ballastIn(directory)).size));
    packStore(directory, folder);
  } finally {
    await Promise.all([main.stop(), backup.stop()]);
    volume.remove();
  }
}

async function fillEncrypted(site: Site): Promise<void> {
  await site.start({ flags: ["--kms-auto-encryption"], hasDefaultRoot: true });
  await site.client.buckets.create("secrets");
  await site.client.keys.create("ann", { allow: ["read:secrets"], pair: ann });
  await site.client.put(letter.name, letter.text, { requestId: letter.requestId });
  await site.stop();
}

async function fillDamaged(site: Site, directory: string) {
  await site.start();
  await site.client.buckets.create("notes");
  for (const name of unproven) await site.client.put(name, contentOf(name), { attributes: { owner: "ann" } });
  await site.stop();

  destroyRoots(recordsIn(directory));
  await site.start();
  await site.client.buckets.create("bulk");
  for (const name of bulk) await site.client.put(name, contentOf(name));
  for (const name of bulk.filter((_, index) => index % 5 < 2)) await site.client.delete(name);
  await until("holes are punched", () => logsIn(directory).includes("store.space-returned"));
  await until("the store has ballast", () => !!statSync(ballastIn(directory), { throwIfNoEntry: false })?.size);
  const contents = await contentsOf(site.client);
  await site.stop();
  return contents;
}

/** Without the lists of tables and of free pages, and without the journal, nothing proves that a record is the newest. */
function destroyRoots(records: string): void {
  const file = readFileSync(join(records, "data.mdb"));
  for (const at of [88, 136, pageBytes + 88, pageBytes + 136]) {
    const start = pageBytes * file.readUInt32LE(at);
    file.fill(0, start, start + pageBytes);
  }
  writeFileSync(join(records, "data.mdb"), file);
  for (const name of ["journal-0", "journal-1"]) rmSync(join(records, name));
}
