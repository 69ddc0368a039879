/** A program that uses what this release has added to the SDK, and prints the kinds of its results. */
import { startCluster } from "@quorumfs/local-cluster";
import { kindOf, type Notes } from "../../0.1.0/program/notes.js";

// The timers of a cluster keep no process alive.
const alive = setInterval(() => undefined, 1000);
const timeoutMs = 120_000;
const [main, backup] = [await startCluster({ nodes: 1, timeoutMs }), await startCluster({ nodes: 1, timeoutMs })];
const [client, copy] = [await main.client({ timeoutMs }), await backup.client({ timeoutMs })];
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

await Promise.all([main.close(), backup.close()]);
clearInterval(alive);
console.log(JSON.stringify(notes));
