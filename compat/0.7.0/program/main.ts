/** A program that uses what this release has added to the SDK, and prints the kinds of its results. */
import { connect, type ListingGap } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import type { Notes } from "../../0.1.0/program/notes.js";

// The timers of a cluster keep no process alive.
const alive = setInterval(() => undefined, 1000);
const timeoutMs = 120_000;
const cluster = await startCluster({ nodes: 1, timeoutMs });
const client = await connect({ endpoints: cluster.endpoints, login: false, timeoutMs });
const notes: Notes = {};

await client.buckets.endAutoEncryption();
notes["autoEncryption"] = client.buckets.autoEncryption().isOn;

const { file } = await client.put("files/a", "plain", { keepEncryption: false });
notes["sameVersion"] = (await client.stat("files/a", { encryptionOnly: true })).file.version === file.version;

const [names, gaps]: [string[], ListingGap[]] = [[], []];
for await (const { name } of client.list("files", { onGap: (gap) => gaps.push(gap) })) names.push(name);
notes["listed"] = { names, gaps: gaps.length };
await client.recovery.finish({ dropUnproven: true });

await client.close();
await cluster.close();
clearInterval(alive);
console.log(JSON.stringify(notes));
