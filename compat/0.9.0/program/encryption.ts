/** Encryption, and the rarer options of writes and listings. */
import { connect, type ListingGap } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import { failureOf, kindOf, type Notes } from "./notes.js";

const timeoutMs = 120_000;

export async function writeOptions(): Promise<Notes> {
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
  return notes;
}

export async function autoEncryption(): Promise<Notes> {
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
  return notes;
}
