/** Uploads in parts, copies, the feed, the audit log, keys and logins. */
import { connect, formatLogin, isCursorExpired, type Login, logIn, parseLogin, toJson } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import { failureOf, kindOf, type Notes } from "./notes.js";

export async function uploadsAndFeed(): Promise<Notes> {
  const cluster = await startCluster({ nodes: 3, superNodes: 3 });
  const client = await connect({ endpoints: cluster.endpoints, login: false, actsFor: () => undefined });
  const notes: Notes = {};

  const bucket = await client.buckets.create("work", { audit: "writes" });
  await client.buckets.setAudit("work", "all");
  notes["buckets"] = kindOf({ bucket, changed: await client.buckets.setFeed("work", 60_000) });
  notes["listed"] = (await client.buckets.list({ internal: true })).map(({ name }) => name);
  notes["known"] = typeof client.buckets.known()[0]?.id;

  const since = await client.watchCursor("work");
  const uploadId = "00112233445566778899aabbccddeeff";
  const content = Buffer.alloc(100_000, "part");
  const parts = await Promise.all([1, 2].map((number) => client.uploads.part("work/a", { uploadId, number, content })));
  await client.uploads.renew("work/a", { uploadId, parts });
  const { file } = await client.uploads.complete("work/a", { uploadId, parts, ifAbsent: true, mayHaveRun: false });
  notes["uploads"] = { part: kindOf(parts), size: file.size, etag: file.etag };
  notes["chunks"] = kindOf(await client.chunks("work/a"));

  const copy = await client.copy("work/a", "work/b", { attributes: { kind: "copy" }, ifAbsent: true });
  const changed = await client.setAttributes("work/b", { kind: "changed" }, { ifVersion: copy.file.version });
  await client.put("work/c", "c", { attributes: ({ size }) => ({ size: String(size) }), onCommit: () => undefined });
  notes["attributes"] = [copy.file.attributes, changed.file.attributes, (await client.stat("work/c")).file.attributes];
  notes["json"] = kindOf(toJson(changed.file));

  for await (const change of client.watch("work", { since, prefix: "a", follow: true })) {
    notes["change"] = { type: change.type, name: change.name, kinds: kindOf(change) };
    break;
  }
  for await (const { type, name } of client.watch("work", { since, prefix: "a", follow: true, everyVersion: true })) {
    notes["everyVersion"] = { type, name };
    break;
  }
  notes["isCursorExpired"] = isCursorExpired(new Error("something else"));

  for await (const { operation, outcome, at } of client.audit.entries({ bucket: "work", prefix: "b" })) {
    notes["audit"] = kindOf({ operation, outcome, at });
  }
  notes["verified"] = (await client.audit.verify()).map((check) => (check.error ? check.error.code : check.findings));

  notes["key"] = kindOf(await client.keys.create("ci", { allow: ["read,list:work/ci/"] }));
  notes["rotated"] = kindOf(await client.keys.rotate("ci", { graceMs: 0 }));
  notes["switched"] = kindOf([await client.keys.disable("ci"), await client.keys.enable("ci")]);
  notes["revoked"] = await client.keys.revoke("ci");
  await client.keys.delete("ci");
  notes["keys"] = await client.keys.list();

  await client.workloadReports.save("{}");
  notes["reports"] = await client.workloadReports.list();
  notes["superNodes"] = kindOf({ listed: await client.superNodes.list(), known: client.superNodes.known() });
  notes["local"] = { leader: typeof (await cluster.leader()), nodes: kindOf(cluster.superNodes) };

  const key = { accessKey: "QFSAAAAAAAAAAAAAAAAA", secretKey: "a-long-enough-secret" };
  const login: Login = { endpoints: ["s1:7000"], clusterId: "cluster", authority: "PEM", key };
  notes["login"] = parseLogin(formatLogin(login), "a text");
  notes["withoutTls"] = {
    token: await failureOf(() => client.security.createJoinToken({ validMs: 60_000 })),
    certificate: await failureOf(() => client.security.createCertificate("ci")),
    logIn: typeof logIn,
  };

  await client.close();
  await cluster.close();
  return notes;
}
