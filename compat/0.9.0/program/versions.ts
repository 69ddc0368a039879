/** Versions, locks, the settings of a bucket, and the export of keys. */
import { connect } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import { failureOf, kindOf, type Notes } from "./notes.js";

export async function versions(): Promise<Notes> {
  const cluster = await startCluster({ nodes: 3 });
  const client = await connect({ endpoints: cluster.endpoints, login: false });
  const { buckets, keys } = client;
  const notes: Notes = {};

  await buckets.create("vault", { versioning: "enabled", objectLock: {}, quotaBytes: 2 ** 30 });
  await buckets.setSettings("vault", {
    tags: { team: "web" },
    lifecycle: [{ id: "a", prefix: "tmp/", expireDays: 7 }],
  });
  notes["settings"] = (await buckets.settings("vault")).settings;
  notes["plan"] = kindOf(await buckets.planStore("vault", { scheme: "2+1" }));
  notes["store"] = kindOf(await buckets.setStore("vault", { scheme: "2+1" }));

  const { versionId = "" } = (await client.put("vault/a", "first")).file;
  await client.put("vault/a", "second");
  await client.delete("vault/a");
  notes["undeleted"] = (await client.undelete("vault/a")).file.size;
  notes["restored"] = (await client.restore("vault/a", { versionId })).file.size;
  notes["locked"] = kindOf((await client.lock("vault/a", { versionId, legalHold: true })).file);
  notes["purge"] = await failureOf(() => client.delete("vault/a", { versionId }));
  for await (const version of client.versions("vault")) notes["version"] = kindOf(version);

  const handle = await client.open("vault/a");
  notes["handle"] = Buffer.from(await handle.read({ offset: 1, length: 3 })).toString();
  handle.close();

  notes["lifecycle"] = kindOf(await client.lifecycle.run("vault", { dryRun: true }));
  notes["uploads"] = kindOf(await client.uploads.list("vault"));
  await buckets.reportReplication("vault", { prefix: "", target: "s3://copy", lagMs: 0, pending: 0, failing: 0 });
  notes["replications"] = kindOf(await buckets.replications("vault"));
  notes["gateways"] = await client.gateways.list();
  notes["recovery"] = typeof (await client.recovery.status());

  await keys.create("app", { allow: ["read:vault"] });
  notes["changedKey"] = kindOf(await keys.set("app", { allow: ["all:vault"] }));
  const exported = await keys.export();
  await keys.delete("app");
  for (const key of exported) await keys.import(key);
  notes["importedKeys"] = (await keys.list()).map(({ name }) => name);

  await client.close();
  await cluster.close();
  return notes;
}
