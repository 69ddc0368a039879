/** Snapshots, a second site, and the report of space. */
import { connect } from "@quorumfs/client";
import { type LocalCluster, startCluster } from "@quorumfs/local-cluster";
import { kindOf, type Notes } from "./notes.js";

const timeoutMs = 120_000;
const clientOf = ({ endpoints }: LocalCluster) => connect({ endpoints, login: false, timeoutMs });

export async function snapshots(): Promise<Notes> {
  const [main, backup] = [await startCluster({ nodes: 1, timeoutMs }), await startCluster({ nodes: 1, timeoutMs })];
  const [client, copy] = [await clientOf(main), await clientOf(backup)];
  const { buckets, sites, snapshots } = client;
  const notes: Notes = {};

  await buckets.create("photos");
  await client.put("photos/a", "before");
  notes["snapshot"] = kindOf(await snapshots.create("photos", { name: "monday" }));
  await client.put("photos/a", "afterwards");
  notes["size"] = (await client.get("photos--monday/a")).file.size;
  for await (const { kind, path } of snapshots.diff("photos", "monday")) notes["difference"] = { kind, path };
  notes["lock"] = (await snapshots.lock("photos", "monday", new Date("2100-01-01"))).lockedUntil;
  notes["restore"] = kindOf(await snapshots.restore("photos", "monday", { undoName: "undo" }));
  await snapshots.delete("photos", "undo");
  notes["snapshots"] = kindOf(await snapshots.list("photos", { withSpace: true }));

  const settings = { website: { index: "index.html" }, leadingSlash: "drop" } as const;
  notes["settings"] = (await buckets.setSettings("photos", settings)).settings;

  await sites.add({ name: "backup", clusterId: (await copy.status()).clusterId, endpoints: backup.endpoints });
  await copy.sites.add({ name: "main", clusterId: (await client.status()).clusterId, endpoints: main.endpoints });
  await sites.replicate("photos", { peer: "backup", withSettings: true });
  notes["sites"] = kindOf(await sites.status());
  await sites.stop("photos");
  notes["role"] = (await buckets.info("photos")).site?.role;

  await Promise.all([client.close(), copy.close()]);
  await Promise.all([main.close(), backup.close()]);
  return notes;
}

export async function space(): Promise<Notes> {
  const [main, backup] = [await startCluster({ nodes: 1, timeoutMs }), await startCluster({ nodes: 1, timeoutMs })];
  const client = await clientOf(main);
  const notes: Notes = {};

  notes["space"] = kindOf(await client.checkup.space());
  const part = { uploadId: "0".repeat(31) + "1", number: 1, content: new Uint8Array(200_000), sha256: false };
  notes["part"] = (await client.uploads.part("files/a", part)).size;

  const { clusterId } = await (await backup.client({ timeoutMs })).status();
  await client.sites.add({ name: "backup", clusterId, endpoints: backup.endpoints });
  await client.sites.remove("backup", { force: true });
  notes["sites"] = (await client.sites.status()).sites;

  await client.close();
  await Promise.all([main.close(), backup.close()]);
  return notes;
}
