/** Loses a site and gets it back, with the commands of the manual, between two single machines with TLS. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "@jest/globals";
import { formatLogin } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import { patienceMs, startCluster, waitUpTo } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";

// Some of these waits span several writes at both sites.
const waitUntil = waitUpTo(3 * patienceMs);

test("a site is destroyed under load, the other takes over, and hands back to the rebuilt one", async () => {
  const manual = await readFile(new URL("../../../../docs/guides/SITES.md", import.meta.url), "utf8");
  const [setUp, takeOver, goBack, rebuild, handBack, ...others] = [...manual.matchAll(/```sh\n([^`]+)\n```/g)].map(
    ([, block]) => block,
  );
  // The drill in containers runs those for an attack.
  expect(others).toHaveLength(2);
  await using main = await startCluster({ kind: "machine" });
  await using backup = await startCluster({ kind: "machine" });
  const environment = { XDG_CONFIG_HOME: backup.directory, QUORUMFS_TIMEOUT: `${patienceMs}ms` };
  const type = async (block) => {
    let output = "";
    for (const line of block.split("\n")) {
      const { code, stdout, stderr } = await runInProcess(line.split(" ").slice(1), environment);
      if (code !== 0) throw new Error(`${line} has ended with the code ${code}:\n${stdout}${stderr}`);
      output += stdout + stderr;
    }
    return output;
  };
  const operate = async (name, cluster) => {
    const [file, login] = [join(cluster.directory, "login.json"), await cluster.login()];
    await writeFile(file, formatLogin(login), { mode: 0o600 });
    await type(`quorumfs context add ${name} --login ${file}`);
    return cluster.client(login, { timeoutMs: patienceMs });
  };
  const [a, b] = [await operate("main", main), await operate("backup", backup)];
  await a.buckets.create("photos", { versioning: "enabled" });
  const { accessKey, secretKey } = await a.keys.create("app", { allow: ["all:photos"] });
  const appAt = async (cluster) => {
    const login = { ...(await cluster.login()), key: { accessKey, secretKey } };
    let app;
    await waitUntil("the site accepts the key", async () => {
      app ??= await cluster.client(login, { timeoutMs: patienceMs });
      return app.list("photos")[Symbol.asyncIterator]().next();
    });
    return app;
  };
  expect(await type(setUp)).toContain("bucket photos is replicated to site backup");

  const written = [];
  const write = async (client) => {
    const content = Buffer.alloc(written.length % 7 === 0 ? 200_000 : 100, `${written.length};`);
    const { file } = await client.put(`photos/${written.length % 4}`, content);
    written.push({ file, content, atMs: Date.now() });
    return written.at(-1);
  };
  const expectAll = async (client, versions) => {
    for (const { file, content } of versions) {
      const found = await client.get(file.name, { versionId: file.versionId });
      expect([content.equals(found.content), found.file.modifiedAt]).toEqual([true, file.modifiedAt]);
    }
  };
  const writer = await appAt(main);
  let isMainUp = true;
  void main.server.ended.then(() => (isMainUp = false));
  const load = (async () => {
    while (isMainUp) {
      await write(writer).catch(noop);
      // Once there is enough to check, a few writes keep the load going.
      await sleep(written.length <= 8 ? 100 : 2000);
    }
  })();
  await waitUntil("some writes have arrived", async () => {
    const [askedMs, [copy]] = [Date.now(), (await b.sites.status()).buckets];
    return copy?.isComplete && askedMs - copy.lagMs > written[8]?.atMs;
  });
  // The SuperNode waits only seconds for a DataNode to confirm a snapshot, which may then exist or not.
  await waitUntil("the snapshot can be read", async () => {
    if ((await a.snapshots.list("photos")).length === 0) await a.snapshots.create("photos", { name: "nightly" });
    return writer.stat("photos--nightly/0");
  });
  const contentsOf = (client, bucket) =>
    Promise.all(
      Array.from({ length: 4 }, async (_, path) =>
        Buffer.from((await client.get(`${bucket}/${path}`)).content).toString(),
      ),
    );
  const nightly = await contentsOf(writer, "photos--nightly");
  await waitUntil("the snapshot has arrived", async () => (await b.snapshots.list("photos")).some(({ own }) => !own));
  const survivor = await appAt(backup);

  const siteKeyAt = async (cluster, operator) => {
    await operator.buckets.create("private");
    const [key] = (await operator.keys.export()).find(({ name }) => name.startsWith("site-")).pairs;
    return cluster.client({ ...(await cluster.login()), key }, { timeoutMs: patienceMs });
  };
  const [atSource, atCopy] = [await siteKeyAt(main, a), await siteKeyAt(backup, b)];
  const denied = { code: "permission_denied" };
  for (const site of [atSource, atCopy]) {
    await expect(site.get("private/a")).rejects.toMatchObject(denied);
    await expect(site.keys.create("boss", { allow: ["operate:*"] })).rejects.toMatchObject(denied);
    await expect(site.sites.promote("photos", { force: true })).rejects.toMatchObject(denied);
    await expect(site.sites.stop("photos")).rejects.toMatchObject(denied);
    await expect(site.snapshots.delete("photos", "nightly")).rejects.toMatchObject(denied);
  }
  expect((await atSource.keys.export()).filter(({ pairs }) => pairs.length > 0)).toMatchObject([{ name: "app" }]);
  await expect(atCopy.keys.export()).rejects.toMatchObject(denied);
  await expect(atCopy.access.policies()).rejects.toMatchObject(denied);
  expect(await atCopy.buckets.list()).toEqual([]);
  await expect(survivor.snapshots.create("photos")).rejects.toThrow("only an operator");

  // The copy must not get a file without its tags, on which a Deny may depend.
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:Get*Tagging", Resource: "arn:aws:s3:::photos/*" };
  await a.buckets.setSettings("photos", { policy: JSON.stringify({ Statement }) });
  await a.snapshots.create("photos", { name: "reading", temporary: true });
  await a.put("photos/tagged", "", { attributes: { "s3:tags": "level=secret" } });
  await waitUntil("the file fails", async () =>
    /may not read the tags/.test((await b.sites.status()).buckets[0].problem),
  );
  await expect(b.stat("photos/tagged")).rejects.toMatchObject({ code: "not_found" });
  await a.buckets.setSettings("photos", { policy: null });
  await waitUntil("it arrives with its tags", async () => (await b.stat("photos/tagged")).file.attributes["s3:tags"]);
  await waitUntil("the copy has caught up", async () => (await b.sites.status()).buckets[0].failing === 0);
  expect((await b.snapshots.list("photos")).filter(({ own }) => !own)).toMatchObject([{ name: "nightly" }]);

  main.server.signal("SIGKILL");
  await writer.close();
  await load;

  const siteTurn = (await b.buckets.info("photos")).site.turn;
  await expect(write(survivor)).rejects.toThrow("read-only at this site");
  await expect(survivor.put("photos/0", "", { siteTurn })).rejects.toThrow("only an operator");
  await expect(survivor.sites.promote("photos", { force: true })).rejects.toThrow("only an operator");
  expect(await type("quorumfs bucket info photos --context backup")).toContain("read-only copy from site main");
  const report = await type(takeOver);
  expect(report).toContain("bucket photos takes writes at this site");
  expect(report).toContain("quorumfs snapshot restore photos nightly");
  // The policy that confines a user here must not travel home.
  const policiesOf = async ({ keys }) => (await keys.list()).find(({ name }) => name === "app").policies ?? [];
  expect([await policiesOf(b), await policiesOf(atCopy)]).toEqual([["from-site-main"], []]);
  const untilMs = Date.parse(/every change until (\S+)/.exec(report)[1]);
  const promised = [...written.filter(({ atMs }) => atMs < untilMs), await write(survivor)];
  expect(promised.length).toBeGreaterThan(8);
  await expectAll(survivor, promised);
  // A restore takes a snapshot too.
  await waitUntil("the restore has succeeded", () => type(goBack));
  expect(await contentsOf(survivor, "photos")).toEqual(nightly);

  await using rebuilt = await startCluster({ kind: "machine" });
  await type("quorumfs context remove main");
  await operate("main", rebuilt);
  await type(rebuild);
  const [demote, promote] = handBack.split("\n");
  await waitUntil("the second site stops taking writes", () => type(demote));
  // A promotion is refused unless the other site answers within seconds, and a new site has yet to connect to it.
  await waitUntil("the rebuilt site takes over", () => type(promote));
  const home = await appAt(rebuilt);
  await expectAll(home, promised);
  expect(await contentsOf(home, "photos--nightly")).toEqual(nightly);
  const { file } = await write(home);
  await waitUntil(
    "the copy follows again",
    async () => (await survivor.stat(file.name)).file.versionId === file.versionId,
  );
}, 900_000);
