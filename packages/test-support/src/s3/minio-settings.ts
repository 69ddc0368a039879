/** Fills a real MinIO with bucket settings and accounts, and asks any store what those accounts may do. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { KeyPair } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { send } from "./sdk-model.js";
import { s3At } from "./gateway.js";
import { addServiceAccount, addUser, setPolicy } from "./minio-accounts.js";
import type { OtherStore } from "./other-stores.js";

export const settingsBuckets = ["reports", "site", "guarded", "sealed", "paused"];

const pairOf = (accessKey: string): KeyPair => ({ accessKey, secretKey: `secret of ${accessKey}` });

export const minioKeys = {
  /** In a group that may do everything in `reports`, but delete. */
  alice: pairOf("alice"),
  /** Has a name that every cluster has already. */
  admin: pairOf("admin"),
  odd: { accessKey: "_ci+job$1", secretKey: "long".repeat(50) },
  disabled: pairOf("disabled"),
  inDisabledGroup: pairOf("suspended"),
  /** Service accounts: of alice, limited to reading; of alice, disabled; of the root user. */
  reader: pairOf("alice-reader"),
  retired: pairOf("alice-retired"),
  ofRoot: pairOf("root-job"),
} satisfies Record<string, KeyPair>;

export function statement(Effect: string, action: string, resource: string, more: object = {}): object {
  return { Effect, Action: [`s3:${action}`], Resource: [`arn:aws:s3:::${resource}`], ...more };
}

/** `mc` would spend half of its start on the machine's certificates. */
export const withoutAuthorities = { SSL_CERT_FILE: "/dev/null", SSL_CERT_DIR: "/dev/null" };

/** Runs `mc` with the store as the alias `m`. An argument that is a list of statements becomes a file with that policy. */
export async function mc(
  { url, environment }: Pick<OtherStore, "url" | "environment">,
  ...args: (string | readonly object[])[]
): Promise<string> {
  const directory = await temporaryDirectory("quorumfs-mc-");
  try {
    const file = join(directory.path, "policy.json");
    await writeFile(file, JSON.stringify({ Version: "2012-10-17", Statement: args.find(Array.isArray) }));
    const alias = url.replace("//", `//${environment["AWS_ACCESS_KEY_ID"]}:${environment["AWS_SECRET_ACCESS_KEY"]}@`);
    const env = { PATH: process.env["PATH"], HOME: directory.path, MC_HOST_m: alias, ...withoutAuthorities };
    const words = args.map((arg) => (typeof arg === "string" ? arg : file));
    return (await promisify(execFile)("mc", ["--config-dir", directory.path, ...words], { env })).stdout;
  } finally {
    await directory.remove();
  }
}

/** Creates {@link settingsBuckets}, which stay empty, and {@link minioKeys}. */
export async function fillSettings(store: OtherStore): Promise<void> {
  const run = (line: string, ...more: (string | readonly object[])[]) => mc(store, ...line.split(" "), ...more);
  const everybody = { Principal: { AWS: ["*"] } };
  const fillBuckets = async () => {
    await run("mb m/reports m/site m/guarded m/paused");
    await run("mb --with-lock m/sealed");
    await run("retention set --default governance 30d m/sealed");
    await run("version enable m/reports --excluded-prefixes tmp/");
    await run("version suspend m/paused");
    await run("quota set m/reports --size 1GiB");
    await run("tag set m/reports team=finance");
    await run("ilm rule add m/reports --prefix old/ --expire-days 3000 --noncurrent-expire-days 2000");
    await run("anonymous set download m/site/public/");
    const guarded = [
      statement("Allow", "GetObject", "guarded/*", everybody),
      statement("Deny", "GetObject", "guarded/private/*", everybody),
    ];
    await run("anonymous set-json", guarded, "m/guarded");
  };
  const fillAccounts = async () => {
    const { alice, admin, odd, disabled, inDisabledGroup, reader, retired, ofRoot } = minioKeys;
    await addUser(store, alice);
    await addUser(store, odd, "readonly");
    for (const user of [admin, disabled, inDisabledGroup]) await addUser(store, user, "readwrite");
    const keepAll = [statement("Allow", "*", "reports/*"), statement("Deny", "DeleteObject", "reports/*")];
    await run("admin policy create m keep-all", keepAll);
    await run("admin group add m", "finance team", alice.accessKey);
    await setPolicy(store, "keep-all", { group: "finance team" });
    await run("admin user disable m", disabled.accessKey);
    await run("admin group add m former", inDisabledGroup.accessKey);
    await run("admin group disable m former");
    await addServiceAccount(store, alice.accessKey, {
      ...reader,
      name: "reader",
      expiration: new Date(Date.now() + 30 * 86_400_000),
      policy: { Version: "2012-10-17", Statement: [statement("Allow", "GetObject", "*")] },
    });
    await addServiceAccount(store, alice.accessKey, retired);
    await run("admin user svcacct disable m", retired.accessKey);
    await addServiceAccount(store, store.environment["AWS_ACCESS_KEY_ID"], ofRoot);
  };
  await Promise.all([fillBuckets(), fillAccounts()]);
}

const requests = {
  read: ["GetObject", { Bucket: "reports", Key: "absent" }],
  readVersion: ["GetObject", { Bucket: "reports", Key: "absent", VersionId: "null" }],
  list: ["ListObjectsV2", { Bucket: "reports" }],
  listVersions: ["ListObjectVersions", { Bucket: "reports" }],
  purge: ["DeleteObject", { Bucket: "reports", Key: "absent", VersionId: "null" }],
  delete: ["DeleteObject", { Bucket: "site", Key: "absent" }],
  readSite: ["GetObject", { Bucket: "site", Key: "absent" }],
  readGuarded: ["GetObject", { Bucket: "guarded", Key: "absent" }],
  readPrivate: ["GetObject", { Bucket: "guarded", Key: "private/absent" }],
} as const;

/** For each of {@link minioKeys} and for `anonymous`, the names of the requests that are not refused. It changes nothing. */
export async function allowedRequests(url: string): Promise<Record<string, string[]>> {
  const allowed: Record<string, string[]> = {};
  for (const [who, key] of [...Object.entries(minioKeys), ["anonymous", undefined] as const]) {
    const client = s3At(url, key);
    allowed[who] = [];
    for (const [name, [operation, input]] of Object.entries(requests)) {
      const status = await send(client, operation, input).then(
        () => 200,
        (error) => error.$metadata?.httpStatusCode,
      );
      if (status === 200 || status === 404) allowed[who].push(name);
      else if (status !== 403) throw new Error(`${name} by ${who} has the status ${status}`);
    }
    client.destroy();
  }
  return allowed;
}
