import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type AuditEntry, logIn, type QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { buildOnce, buildTimeoutMs, type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

let cluster: Cluster<"secure">;
let admin: QuorumFs;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "secure", nodes: isSoak ? 3 : 1 });
  admin = await cluster.client(await cluster.login());
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

async function clientOf(name: string, ...allow: readonly string[]): Promise<QuorumFs> {
  return cluster.client(await logIn(cluster.endpoint, await admin.keys.create(name, { allow })));
}

/** Runs an operation and returns its outcome instead of throwing. */
const codeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "ok",
    (thrown: unknown) => QuorumError.from(thrown).code,
  );

test("the log records who wrote, who deleted and who was refused", async () => {
  await admin.buckets.create("builds", { audit: "writes" });
  const ci = await clientOf("ci", "all:builds");
  const intern = await clientOf("intern", "read:builds/public/");
  const did = [
    await codeOf(ci.put("builds/release", "1.0")),
    await codeOf(ci.get("builds/release")),
    await codeOf(intern.get("builds/release")),
    await codeOf(intern.delete("builds/release")),
    await codeOf(ci.delete("builds/release")),
  ];
  expect(did).toEqual(["ok", "ok", "permission_denied", "permission_denied", "ok"]);

  const entries: AuditEntry[] = [];
  for await (const entry of admin.audit.entries({ bucket: "builds" })) entries.push(entry);
  const told = entries.flatMap(({ key, operation, path, outcome }) =>
    // On a busy machine, a client gives up an attempt and makes another.
    operation === "note" || outcome === "cancelled" ? [] : [`${key} ${operation} ${path}: ${outcome}`],
  );
  // A read whose answer is late is also sent to a second DataNode, which logs it too.
  expect([...new Set(told)]).toEqual([
    "ci put release: ok",
    "intern get release: permission_denied",
    "intern delete release: permission_denied",
    "ci delete release: ok",
  ]);
});

test("a bucket's administrator can neither turn off nor read its audit log", async () => {
  const owner = await clientOf("owner", "all:builds");
  expect(await codeOf(owner.buckets.setAudit("builds", "off"))).toBe("permission_denied");
  const read = async (): Promise<void> => {
    for await (const _entry of owner.audit.entries());
  };
  expect(await codeOf(read())).toBe("permission_denied");
  expect(await codeOf(owner.audit.verify())).toBe("permission_denied");
});

test("the event for each change names the key that made it", async () => {
  const ada = await clientOf("ada", "all,operate:*");
  await ada.keys.create("temporary", { allow: ["read:files"] });
  await ada.keys.disable("temporary");
  await ada.keys.enable("temporary");
  await ada.keys.rotate("temporary");
  await ada.security.createCertificate("temporary");
  await ada.keys.revoke("temporary");
  await ada.keys.delete("temporary");
  await ada.keys.export();
  await ada.security.createJoinToken();
  await ada.buckets.create("temporary");
  await ada.buckets.delete("temporary");
  const observer = await clientOf("observer", "observe:*");
  expect([await codeOf(observer.jobs.list()), await codeOf(observer.jobs.setRate(2 ** 30))]).toEqual([
    "ok",
    "permission_denied",
  ]);
  await ada.jobs.setRate(2 ** 30);
  await ada.scrub.start({ nodes: [1], restart: true });
  const kinds = async () =>
    (await admin.events({ limit: 100 })).events
      .filter(({ message, fields }) => fields["by"] === "access key ada" && message.includes("by access key ada"))
      .map(({ kind }) => kind);
  const condition = async () => (await kinds()).includes("scrub.started");
  await waitUntil("the last event is stored", condition);
  expect(new Set(await kinds())).toEqual(
    new Set([
      ...["created", "disabled", "enabled", "rotated", "certified", "revoked", "deleted", "exported"].map(
        (what) => `key.${what}`,
      ),
      ...["token.created", "bucket.created", "bucket.deleted", "jobs.rate-changed", "scrub.started"],
    ]),
  );
}, 60_000);
