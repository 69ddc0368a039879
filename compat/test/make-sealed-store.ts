/** Writes `store.tar.gz` and `expected.json` for `sealed-store.test.ts`: see compat/README.md. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "@jest/globals";
import { connect, formatLogin, logIn } from "@quorumfs/client";
import { quorumfs } from "./command-line.js";
import { makeSitesStore } from "./make-sites-store.js";
import { askS3 } from "./s3.js";
import type { Site } from "./site.js";
import { until } from "./until.js";

export const threeDisks = { mainDisks: 3 };

/** Just large enough to be coded. */
export const film = Buffer.alloc(260 * 1024, "film ");
export const letter = "under the disks' key";

export const pairOf = (name: string) => ({ accessKey: name, secretKey: `${name}-password` });

const denial = (Action: string, path: string) => ({ Effect: "Deny", Action, Resource: `arn:aws:s3:::${path}` });
const policyOf = (Statement: object) => JSON.stringify({ Version: "2012-10-17", Statement });

export function makeSealedStore(folder: string): Promise<void> {
  return makeSitesStore(
    folder,
    async ({ main, backup, directory }) => {
      await addCodedFile(main);
      await addLetters(backup, directory);
      await addKeys(backup);
      await addBackups(backup, directory);
      await addDeniedCopy({ main, backup });
    },
    threeDisks,
  );
}

async function addCodedFile(site: Site): Promise<void> {
  const { client } = site;
  await site.quorumfs("protect --disks 1 --store 2+1 --yes");
  await client.buckets.create("films");
  await client.put("films/coded", film);
  await site.quorumfs("wait --in-sync");
  await client.snapshots.create("films", { temporary: true });
}

async function addLetters(site: Site, directory: string): Promise<void> {
  const { client } = site;
  for (const bucket of ["letters", "secrets", "open"]) await client.buckets.create(bucket);
  const sealed = await askS3(site, ["PUT /letters/sealed", { "x-amz-server-side-encryption": "AES256" }, letter]);
  expect(sealed).toMatchObject({ status: 200 });
  writeFileSync(join(directory, "script"), "true\n", { mode: 0o700 });
  await site.quorumfs("put -p script letters/script");
  await client.buckets.setSettings("secrets", { encryption: "aws:kms:main" });
  await site.quorumfs("replicate letters secrets --once --state-file first.json");
}

async function addKeys(site: Site): Promise<void> {
  const { keys } = site.client;
  await keys.create("local", { allow: ["read:letters"], pair: { ...pairOf("local"), loopbackOnly: true } });
  await site.quorumfs("key create team --allow read:letters/team");
  await keys.create("anonymous", { allow: ["read:open", "read:secrets"] });
  await site.quorumfs("bucket set secrets --block-public on");

  for (const name of ["maker", "thief"]) {
    await keys.create(name, { allow: ["all,operate:*"], pair: pairOf(name) });
    const login = await logIn(site.server.address, pairOf(name));
    await using operator = await connect({ endpoints: login.endpoints, login, timeoutMs: 60_000 });
    await operator.keys.create(`by-${name}`, { allow: ["read:open"] });
    await operator.security.createJoinToken();
  }
  await keys.revoke("thief");
}

/** `sealed` is whole. `partial` was read live, by a key that may not see tags. */
async function addBackups(site: Site, directory: string): Promise<void> {
  const { access, keys } = site.client;
  writeFileSync(join(directory, "backup.key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  await access.setPolicy("no-tags", policyOf(denial("s3:GetObjectTagging", "letters/*")));
  await keys.create("clerk", { allow: ["read,list:*"], policies: ["no-tags"], pair: pairOf("clerk") });
  await askS3(site, ["PUT /letters/tagged", { "x-amz-tagging": "kind=private" }, "tagged"]);
  await access.setPolicy("no-letters", policyOf(denial("s3:GetObject", "letters/*")));
  await keys.create("outsider", { allow: ["read:*"], policies: ["no-letters"] });
  await site.quorumfs("backup create ./sealed letters --secrets-key backup.key");
  await site.quorumfs("backup restore ./sealed letters --to closed --secrets-key backup.key");

  const QUORUMFS_LOGIN = join(directory, "clerk-login.json");
  writeFileSync(QUORUMFS_LOGIN, formatLogin(await logIn(site.server.address, pairOf("clerk"))), { mode: 0o600 });
  const place = { directory, environment: { ...site.place.environment, QUORUMFS_LOGIN } };
  const line = "backup create ./partial letters --live --no-keys --secrets-key backup.key";
  await expect(quorumfs(line, place)).rejects.toThrow("code 9");
}

/** The bucket's settings are not replicated, but its Deny is. */
async function addDeniedCopy({ main, backup }: { main: Site; backup: Site }): Promise<void> {
  await main.client.buckets.create("notes");
  const policy = policyOf({ ...denial("s3:GetObject", "notes/private/*"), Principal: "*" });
  await main.client.buckets.setSettings("notes", { policy });
  await main.client.sites.replicate("notes", { peer: "backup" });
  await until("the Deny has arrived", async () => (await backup.client.buckets.settings("notes")).settings.policy);
}
