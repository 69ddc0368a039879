/** A program that uses what this release has added to the SDK and to `startCluster`, and prints the kinds of its results. */
import { connect } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import { failureOf, kindOf, type Notes } from "../../0.1.0/program/notes.js";

// The timers of a cluster keep no process alive.
const alive = setInterval(() => undefined, 1000);
const timeoutMs = 120_000;
const cluster = await startCluster({ nodes: 1, s3: true, timeoutMs });
const client = await connect({ endpoints: cluster.endpoints, login: false, useNamedKeys: false, timeoutMs });
const { buckets, uploads } = client;
const notes: Notes = {};

notes["s3"] = kindOf(cluster.s3);
notes["confirmed"] = kindOf(await client.keys.confirm());
notes["links"] = Array.isArray(await client.checkup.links());

await buckets.create("photos", { ignoresMinioRules: true });
notes["settings"] = (await buckets.setSettings("photos", { policyMeaning: "minio" })).settings;
notes["encrypts"] = buckets.encryptionOf("photos") !== undefined;
notes["checkPut"] = [
  await failureOf(() => client.checkPut("photos/a", { attributes: { kind: "photo" } })),
  await failureOf(() => client.checkPut("none/a")),
];

const content = new Uint8Array(200_000);
await client.put("photos/a", content, { ownUpload: {} });
notes["changed"] = (await client.put("photos/a", "changed", { keepTagsOf: "photos/a" })).file.size;
notes["withoutKeys"] = await failureOf(() => client.put("photos/b", "secret", { encryption: "aws:kms:main" }));
notes["uploadId"] = (await uploads.part("photos/c", { uploadId: "0".repeat(31) + "1", number: 1, content })).uploadId;

await client.close();
await cluster.close();
clearInterval(alive);
console.log(JSON.stringify(notes));
