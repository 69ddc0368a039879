/** Writes `store.tar.gz` and `expected.json` for `linked-store.test.ts`: see compat/README.md. */
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { QuorumFs } from "@quorumfs/client";
import { Drives } from "@quorumfs/platform";
import { smallVolume } from "@quorumfs/test-support/disks";
import { compatDirectory } from "./clone.js";
import { type Place, quorumfs } from "./command-line.js";
import { packStore, told } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { ServerCluster } from "./server-cluster.js";
import { allOf } from "./store-checks.js";
import { until, untilInSync } from "./until.js";

/** Too large for a record. The files in `copies` share its bytes. */
export const film = Buffer.alloc(300_000, "film ");
export const copies = ["films/original", "films/copy", "files/copy"];

/** The DataNode that has handed over its audit log. */
export const formerNode = 4;

export const auditOf = async (client: QuorumFs) => told(await allOf(client.audit.entries({ bucket: "ledger" })));
export const drivesIn = (directory: string) => new Drives({ usual: [join(directory, "drives")] });

/** Needs the right to mount a tmpfs, which is the drive that is noted. */
export async function makeLinkedStore(folder: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-store-"));
  const drive = await noteDrive(directory);
  const cluster = await ServerCluster.start({ directory, nodes: [1, 2, 3, formerNode] });
  try {
    const { client } = cluster;
    const place = { directory, environment: { QUORUMFS_ENDPOINT: cluster.endpoint } };
    await handOverLog(client, place);
    await applyFiles(place);
    await client.buckets.create("films");
    await client.put(copies[0], film);
    await untilInSync(client);
    for (const name of copies.slice(1)) await client.copy(copies[0], name);
    await untilInSync(client);
    mkdirSync(join(compatDirectory, folder), { recursive: true });
    writeRecorded(folder, "expected.json", { drive, audit: await auditOf(client) });
  } finally {
    await cluster.close();
  }
  packStore(directory, folder);
}

/** @returns the mount point */
async function noteDrive(directory: string): Promise<string> {
  const volume = smallVolume({ bytes: 2 ** 20 });
  await drivesIn(directory).remember(volume.path);
  volume.remove();
  return volume.path;
}

async function handOverLog(client: QuorumFs, place: Place): Promise<void> {
  await quorumfs("bucket create ledger --audit writes", place);
  let count = 0;
  await until("the leaving node has audit entries", async () => {
    await client.put(`ledger/${(count += 1)}`, "entry");
    return (await auditOf(client)).some(({ node }) => node === formerNode);
  });
  await quorumfs(`node remove ${formerNode} --yes`, place);
}

async function applyFiles(place: Place): Promise<void> {
  const key = (name: string) => `{ name: ${name}, allow: ["read:files"] }`;
  const files = {
    "named.yaml": `name: shop\nbuckets: [{ name: shop, public: read }]\nkeys: [${key("till")}, ${key("clerk")}]\n`,
    "unnamed.yaml": `buckets: [{ name: blog, public: read }]\nkeys: [${key("author")}]\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(place.directory, name), text);
    await quorumfs(`apply ${name}`, place);
  }
}
