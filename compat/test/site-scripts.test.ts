/**
 * The scripts with which operators switch and recover their sites. They run against today's servers. The soak suite
 * builds the last release, runs them with its own `quorumfs`, and takes the copy back to its server.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import { builtRelease } from "./built-release.js";
import { patienceMs } from "./clone.js";
import { quorumfs } from "./command-line.js";
import { unpackStore } from "./old-store.js";
import { Site } from "./site.js";
import { until } from "./until.js";

jest.setTimeout(patienceMs);

let directory: string;
/** The built release, in the soak suite. */
let root: string | undefined;
let main: Site;
let backup: Site;

/** @returns what it has printed */
async function at(site: Site, line: string, retries = 3): Promise<string> {
  try {
    const { stdout, stderr } = await quorumfs(line, { ...site.place, root });
    return stderr + stdout;
  } catch (error) {
    // On a busy machine, a server can miss a ping. All of these commands are safe to repeat.
    if (retries > 0 && /no SuperNode answers|Connection dropped/.test(error.message))
      return at(site, line, retries - 1);
    throw error;
  }
}

const reads = async ({ client }: Site, who: string, resource: string) =>
  (await client.access.check({ who, action: "s3:GetObject", resource })).allowed;
const keyAt = async ({ client }: Site, name: string) => (await client.keys.list()).find((key) => key.name === name);
const untilRole = ({ client }: Site, role: string) =>
  until(`photos is ${role}`, async () => {
    const [{ site, problem }] = (await client.sites.status()).buckets;
    return site.role === role && !problem.includes("cannot be reached");
  });

beforeAll(async () => {
  buildOnce();
  directory = unpackStore("0.5.0/sites");
  if (isSoak) root = await builtRelease(directory);
  [main, backup] = await Site.pairIn(directory);
  await Promise.all([main.start(), backup.start()]);
  const Statement = {
    Effect: "Allow",
    Principal: "*",
    Action: "s3:GetObject",
    Resource: "arn:aws:s3:::photos/open/*",
  };
  writeFileSync(join(directory, "open.json"), JSON.stringify({ Statement }));
  await main.client.keys.create("app", { allow: ["read:photos/a/", "read:secrets"] });
  await until("the key has arrived", () => keyAt(backup, "app"));
});

afterAll(async () => {
  await Promise.all([main?.stop(), backup?.stop()]);
  rmSync(directory, { recursive: true });
});

test("fails over and back, although both sites have changed rights meanwhile", async () => {
  await at(main, "bucket set photos --policy open.json");
  await until("the policy has arrived", () => reads(backup, "anonymous", "photos/open/x"));
  await at(backup, "site promote photos --force --yes");
  await at(backup, "bucket set photos --policy none");
  await untilRole(main, "demoted");
  await at(main, "key set app --allow read:photos --allow read:secrets");
  await at(backup, "key set app --allow read:photos/a/ --allow read:photos/b/ --allow list:photos");
  await at(main, "site follow photos --yes");
  await until("the old source is closed too", async () => !(await reads(main, "anonymous", "photos/open/x")));
  await until("the key has followed", async () => !(await reads(main, "app", "photos/c")));
  expect([await reads(backup, "app", "photos/b/x"), await reads(main, "app", "secrets/x")]).toEqual([true, true]);
  await at(backup, "site demote photos");
  await at(main, "site promote photos");
  await untilRole(backup, "copy");
  expect([await reads(main, "app", "photos/b/x"), await reads(main, "app", "secrets/x")]).toEqual([true, true]);
});

if (isSoak) {
  test("the copy keeps its schedule and its own snapshots when it goes back and forward", async () => {
    const schedule = { every: "2d", keep: 9 };
    await backup.client.snapshots.create("photos", { name: "mine" });
    await backup.client.sites.schedule("photos", schedule);
    await backup.stop();
    await backup.start({ clone: root });
    await main.client.put("photos/meanwhile", "meanwhile");
    await until("the release copies", () => backup.client.stat("photos/meanwhile"));
    await backup.stop();
    await backup.start();
    expect((await backup.client.buckets.info("photos")).site.schedule).toMatchObject(schedule);
    expect((await backup.client.snapshots.list("photos")).find(({ name }) => name === "mine").own).toBe(true);
  });
}

test("recovers from an attack", async () => {
  await at(backup, "site promote photos --force --yes");
  expect(await at(backup, "site restore-users photos own --dry-run")).toContain("would disable key app");
  expect((await keyAt(backup, "app")).enabled).toBe(true);
  expect(await at(backup, "site restore-users photos own --yes")).toContain("restored key deleted");
  await untilRole(main, "demoted");
  expect(await at(main, "site follow photos --dry-run")).toMatch(/may lose rights.*: app/);
  await at(main, "site follow photos --force --yes");
  await until("the newer key is disabled at both sites", async () => (await keyAt(main, "app")).enabled === false);
  await at(backup, "site remove main --force");
});
