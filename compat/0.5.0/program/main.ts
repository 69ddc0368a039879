/** A program that uses what this release has added to the SDK, and prints the kinds of its results. */
import { startCluster } from "@quorumfs/local-cluster";
import { kindOf, type Notes } from "../../0.1.0/program/notes.js";

// The timers of a cluster keep no process alive.
const alive = setInterval(() => undefined, 1000);
const timeoutMs = 120_000;
const [main, backup] = [await startCluster({ nodes: 1, timeoutMs }), await startCluster({ nodes: 1, timeoutMs })];
const client = await main.client({ timeoutMs });
const notes: Notes = {};

notes["space"] = kindOf(await client.checkup.space());
const part = { uploadId: "0".repeat(31) + "1", number: 1, content: new Uint8Array(200_000), sha256: false };
notes["part"] = (await client.uploads.part("files/a", part)).size;

const { clusterId } = await (await backup.client({ timeoutMs })).status();
await client.sites.add({ name: "backup", clusterId, endpoints: backup.endpoints });
await client.sites.remove("backup", { force: true });
notes["sites"] = (await client.sites.status()).sites;

await Promise.all([main.close(), backup.close()]);
clearInterval(alive);
console.log(JSON.stringify(notes));
