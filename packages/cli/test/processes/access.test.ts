/** The commands for policies, groups, roles and sessions, against real processes with TLS and a real provider. */
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { chmod, readFile, stat, writeFile } from "node:fs/promises";
import { relative } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect, formatLogin, parseLogin } from "@quorumfs/client";
import { binary, type Cluster, ownEnvironment, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { client, startProvider } from "@quorumfs/test-support/identity-provider";
import { CliBench, runAsUser } from "@quorumfs/test-support/cli";

let cluster: Cluster<"secure">;
let provider: Awaited<ReturnType<typeof startProvider>>;
let bench: CliBench;
let fingerprint: string;

const policyOf = (...Statement: object[]) => JSON.stringify({ Version: "2012-10-17", Statement });
const readDocs = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::docs/*" };

/** Runs a command as the administrator, in this process. */
function admin(line: string, input = "") {
  const QUORUMFS_LOGIN = bench.path("admin.json");
  const connectTo = async ({ log }) =>
    connect({ endpoints: [cluster.endpoint], login: await loginIn(QUORUMFS_LOGIN), timeoutMs: 60_000, log });
  const environment = { QUORUMFS_LOGIN, QUORUMFS_ENDPOINT: cluster.endpoint };
  return bench.run(line.split(" "), { input: [input], environment, connectTo });
}

async function output(line: string, input = ""): Promise<string> {
  const { code, out, err } = await admin(line, input);
  expect({ line, code, err }).toMatchObject({ code: 0 });
  return out;
}

/** Starts a command as a process, for a user with a home directory of this name. */
function start(user: string, line: string): Program {
  const home = bench.path(user);
  return new Program(binary("client"), line.split(" "), { XDG_CONFIG_HOME: home, XDG_CACHE_HOME: home });
}

/** Runs a command in this process, for such a user. */
async function as(user: string, line: string, environment: Record<string, string> = {}) {
  const { code, stdout, stderr } = await runAsUser(bench.path(user), line.split(" "), environment);
  return { code, out: stdout, err: stderr };
}

const loginIn = async (path: string) => parseLogin(await readFile(path, "utf8"), path);

/** Makes the session in a login file look as if it had ended. */
async function age(path: string): Promise<void> {
  await writeFile(path, JSON.stringify({ ...JSON.parse(await readFile(path, "utf8")), expiresAtMs: 1 }));
}

beforeAll(async () => {
  [cluster, provider] = await Promise.all([startCluster({ kind: "secure", nodes: 1, console: true }), startProvider()]);
  const { endpoint, authority, adminKey: key } = cluster;
  bench = new CliBench(cluster.admin);
  const { clusterId } = await cluster.admin.status();
  await bench.write({ "admin.json": formatLogin({ endpoints: [endpoint], clusterId, authority, key }) });
  fingerprint = new X509Certificate(authority).fingerprint256;
  await cluster.admin.buckets.create("docs", { audit: "all" });
});

afterAll(async () => {
  bench?.close();
  await provider?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

test("doctor names policies that are more open than in MinIO", async () => {
  await output("policy set old -", policyOf({ Effect: "Allow", Action: "s3:*", NotResource: "arn:aws:s3:::docs/*" }));
  const { out } = await admin("doctor --no-disk");
  expect(out).toContain("than they would in MinIO: policy old");
  expect(out).toMatch(/ok +tls +required/);
  await cluster.admin.access.deletePolicy("old");
});

test("a user gets rights from groups and policies, and access check names the statement that decides", async () => {
  const outside = { NotIpAddress: { "aws:SourceIp": "10.0.0.0/8" } };
  const office = policyOf({ Sid: "Office", Effect: "Deny", Action: "s3:*", Resource: "*", Condition: outside });
  await output("policy set office -", `\uFEFF${office}\r\n`);
  expect(JSON.parse(await output("policy show office"))).toEqual(JSON.parse(office));
  await output("group set readers --allow read:docs");
  await output("user create alice --allow none");
  expect(await admin("group add readers alice nobody")).toMatchObject({ code: 3 });
  expect(await admin("access check alice GetObject docs/a")).toMatchObject({ code: 8 });
  expect(await output("group add readers alice")).toBe("alice added to group readers\n");
  await output("policy attach office --group readers");
  expect(await output("group set readers --allow read,list:docs")).toMatch(/read,list:docs\n +policy +office/);
  expect(await output("group list")).toMatch(/readers +read,list:docs +policy office +- +alice/);
  expect(await output("policy list")).toMatch(/office +readers +-/);
  expect(await output("access check alice GetObject docs/a --with aws:SourceIp=10.1.2.3")).toMatch(/^allowed/);
  const refused = await admin("access check alice GetObject docs/a --with aws:SourceIp=192.0.2.1");
  expect(refused.code).toBe(8);
  expect(refused.out).toMatch(/^refused\n.*\(Office\) of policy office\n +statement +\{"Sid":"Office"/);
  expect(await output("access who docs")).toMatch(/alice +read,list:docs +yes/);
  expect(await admin("policy delete office")).toMatchObject({ code: 4 });
  await output("policy detach office --group readers");
  await output("policy delete office");
  await output("group remove readers alice");
  await output("group delete readers");
  expect(await admin("group delete readers")).toMatchObject({ code: 3 });
});

test("key set replaces what it names, none clears it, and deleting a user names its service accounts", async () => {
  await output("policy set read -", policyOf(readDocs));
  await output("key create bob --allow write:docs --policy read --limit -", policyOf(readDocs));
  await output("key create bob-laptop --parent bob");
  expect(await output("key list")).toMatch(
    /bob .* write:docs +policy read +\(with a limit\)\nbob-laptop .* parent bob/,
  );
  expect(await admin("key set bob --limit -", "")).toMatchObject({ code: 2, err: expect.stringContaining("is empty") });
  expect(await output("key set bob --limit none")).toMatch(/^bob\n +allowed +write:docs\n +policy +read\n$/);
  expect(await output("key set bob --allow none")).toMatch(/^bob\n +policy +read\n$/);
  expect(await output("policy detach read --key bob")).toBe("access key bob no longer has policy read\n");
  expect(await output("--complete-line quorumfs\tkey\tset\tbob\t--policy\tre")).toBe("words\nread\n");
  expect(await output("key delete bob")).toBe("access key bob deleted, with its service accounts bob-laptop\n");
  expect(await admin("key create anonymous --allow none")).toMatchObject({ code: 2 });
});

test("a user logs in with a key, is limited to its permissions, and logs out", async () => {
  const { accessKey, secretKey } = await cluster.keyFor("dev", "all:files");
  const key = { QUORUMFS_ACCESS_KEY: accessKey, QUORUMFS_SECRET_KEY: secretKey };
  const dev = (line: string, variables = {}) => as("dev", `${line} -e ${cluster.endpoint}`, variables);
  expect(await dev("ls files")).toMatchObject({ code: 8, err: expect.stringContaining("quorumfs login") });
  expect((await dev("login", { ...key, QUORUMFS_SECRET_KEY: "another secret" })).err).toContain("secret is wrong");
  expect((await dev("login")).err).toContain("QUORUMFS_SECRET_KEY");
  const login = await dev("login -o json", key);
  expect(login).toMatchObject({ code: 0 });
  expect(await Promise.all(JSON.parse(login.out).files.map(async (file) => (await stat(file)).mode & 0o777))).toEqual([
    0o600,
  ]);
  expect(login.out + login.err).not.toContain(secretKey);
  await bench.write({ source: "hello" });
  expect(await dev(`put ${bench.path("source")} files/hello`)).toMatchObject({ code: 0 });
  expect(await dev("cat files/hello")).toMatchObject({ code: 0, out: "hello" });
  expect((await dev("key list")).err).toContain("access key dev is not allowed to operate the cluster");
  expect(await dev("logout")).toMatchObject({ code: 0 });
  expect(await dev("ls files")).toMatchObject({ code: 8 });
});

/** Runs a command as a process whose output is appended to a file that all can read. */
async function printedToFile(line: string) {
  const path = bench.path("printed");
  await writeFile(path, "an earlier line\n");
  await chmod(path, 0o644);
  const env = { ...ownEnvironment(), QUORUMFS_LOGIN: bench.path("admin.json"), QUORUMFS_ENDPOINT: cluster.endpoint };
  await promisify(execFile)("sh", ["-c", `"$0" "$1" ${line} >> "$2"`, process.execPath, binary("client"), path], {
    env,
  });
  return { mode: (await stat(path)).mode & 0o777, text: await readFile(path, "utf8") };
}

test("a file that a secret is printed to becomes private, and no other does", async () => {
  const secret = { mode: 0o600, text: expect.stringContaining("secret key") };
  expect(await printedToFile("key create printed --allow read:docs")).toMatchObject(secret);
  expect(await printedToFile("key list -o json")).toMatchObject({ mode: 0o644 });
});

test("an administrator issues a certificate that works until its key is revoked", async () => {
  await output("key create robot --allow read,list:files");
  await writeFile(bench.path("robot.json"), await output("cert client robot"), { mode: 0o600 });
  const robot = (line: string) =>
    as("robot", line, { QUORUMFS_LOGIN: bench.path("robot.json"), QUORUMFS_ENDPOINT: cluster.endpoint });
  expect(await robot("ls files")).toMatchObject({ code: 0 });
  expect((await robot("bucket create mine")).err).toContain("not allowed to create, configure or delete bucket mine");
  await output("key revoke robot");
  expect((await robot("ls files")).err).toContain("was revoked");
});

test("a person logs in with the line that role create prints, and S3 tools get a renewed session", async () => {
  await output("group set staff --allow all:docs");
  const trust = `--issuer ${provider.issuer} --audience ${client.audience} --map cn=employees=staff`;
  const created = await output(`role create sso ${trust} --login --client-secret-file -`, client.clientSecret);
  expect(created).toMatch(/arn:aws:iam:::role\/sso\n.*https:\/\/CONSOLE\/login\/callback/s);
  expect(await output("role set sso --allow list:files")).toContain("cn=employees in claim groups to group staff");
  expect(await output("key rotate sso")).not.toMatch(/secret key|access key/);
  const line = /quorumfs (login .*)/.exec(await output("role list"))?.[1]?.replace(" --role sso", "") ?? "";
  provider.people.set("u1", { email: "carol@example.com", groups: ["cn=employees"] });
  const [login, abandoned] = [start("carol", `${line} -o json`), start("dave", line)];
  await Promise.all([login, abandoned].map((one) => waitUntil("it asks", async () => one.stderr.includes("the code"))));
  abandoned.signal("SIGINT");
  await provider.logIn(/Open (\S+)/.exec(login.stderr)?.[1] ?? "", "u1");
  expect([(await login.ended).code, (await abandoned.ended).code]).toEqual([0, 130]);
  const [file] = JSON.parse(login.stdout).files;
  const first = await loginIn(file);
  await age(file);
  const printed = JSON.parse((await as("carol", "session credentials")).out);
  const { key, session } = await loginIn(file);
  expect(key).not.toEqual(first.key);
  expect(printed).toEqual({
    Version: 1,
    AccessKeyId: key?.accessKey,
    SecretAccessKey: key?.secretKey,
    SessionToken: key?.sessionToken,
    Expiration: new Date(session?.expiresAtMs ?? 0).toISOString(),
  });

  const { AccessKeyId: QUORUMFS_ACCESS_KEY, SecretAccessKey: QUORUMFS_SECRET_KEY, SessionToken } = printed;
  const environment = { QUORUMFS_ACCESS_KEY, QUORUMFS_SECRET_KEY, QUORUMFS_SESSION_TOKEN: SessionToken };
  expect(await as("sts", `login ${cluster.endpoint}`, environment)).toMatchObject({ code: 0 });
  expect(await as("sts", `put ${bench.path("admin.json")} docs/by-carol`)).toMatchObject({ code: 0 });
  await cluster.admin.put("docs/by-admin", "x");
  await waitUntil("the log has both", async () => (await output("audit show")).includes("by-admin"));
  expect((await output("audit show --person carol@example.com")).match(/.* put .*/g)).toEqual([
    expect.stringMatching(/carol@example.com \(sso\) +put +docs\/by-carol .* session ASIA/),
  ]);

  // The provider ends a login whose refresh token is used twice, so the renewal must be in the file.
  await bench.write({ "own.json": await readFile(file, "utf8") });
  await age(bench.path("own.json"));
  await as("other", `context add work --use --login ${bench.path("own.json")}`);
  expect((await as("other", "whoami")).out).toMatch(/^sso\n +person +carol@example.com\n +session +ASIA/);
  expect((await loginIn(bench.path("own.json"))).session?.ticket).not.toBe(session?.ticket);

  await output("session revoke --role sso --person carol@example.com");
  expect(await as("other", "whoami")).toMatchObject({ code: 8 });
  expect(await admin("role delete admin")).toMatchObject({ code: 3 });
  expect(await output("role delete sso")).toBe("role sso deleted\n");
});

const reads = async (who: string, resource: string) =>
  (await cluster.admin.access.check({ who, action: "s3:GetObject", resource })).allowed;

async function loggedIn(name: string, rule: string) {
  const login = { ...(await loginIn(bench.path("admin.json"))), key: await cluster.keyFor(name, rule) };
  const connectTo = () => connect({ endpoints: [cluster.endpoint], login, timeoutMs: 60_000 });
  return { connectTo, run: (line: string) => bench.run(line.split(" "), { connectTo }) };
}

// No bucket is public yet, so the reader sees only its own.
test("a reader's backup is of one moment, and the reader can delete only its own temporary snapshots", async () => {
  const { buckets, snapshots } = cluster.admin;
  await buckets.create("ledger");
  await cluster.admin.put("ledger/a", "x");
  await snapshots.create("ledger", { name: "monday" });
  await snapshots.create("ledger", { name: "running", temporary: true });
  const [saver, partial] = [await loggedIn("saver", "read,list:ledger"), await loggedIn("part", "read,list:ledger/a")];
  expect(await saver.run(`backup create ${bench.path("all")} --no-keys`)).toMatchObject({
    code: 9,
    err: expect.stringContaining("may not see all"),
  });
  const backup = `backup create ${bench.path("ledger")} ledger --full -o json`;
  const whole = JSON.parse((await saver.run(backup)).out);
  expect(whole).toMatchObject({ selection: ["ledger"], copied: 1, live: [], isWhole: true });
  for (const line of [
    "schedule ledger --every 1h --keep 1",
    "create ledger",
    "delete ledger monday",
    "delete ledger running",
  ])
    expect({ line, ...(await saver.run(`snapshot ${line}`)) }).toMatchObject({ code: 8 });
  await using reader = await saver.connectTo();
  await using ofFolder = await partial.connectTo();
  const take = (by, more = {}) => by.snapshots.create("ledger", { temporary: true, ...more });
  const lockedUntil = new Date(Date.now() + 60_000);
  await expect(take(ofFolder)).rejects.toMatchObject({ code: "permission_denied" });
  for (const more of [{ lockedUntil }, { name: "undo999-monday" }])
    await expect(take(reader, more)).rejects.toMatchObject({ code: "invalid_argument" });
  const taken = [];
  while (taken.length < 15) taken.push((await take(reader)).name);
  await expect(reader.snapshots.lock("ledger", taken[0], lockedUntil)).rejects.toMatchObject({
    code: "permission_denied",
  });

  const live = {
    code: 9,
    out: expect.stringContaining('"copied": 1'),
    err: expect.stringContaining("not of one moment"),
  };
  expect(await saver.run(backup)).toMatchObject(live);
  await snapshots.delete("ledger", (await take(cluster.admin)).name);
  for (const name of taken) await reader.snapshots.delete("ledger", name);
  const denial = { Effect: "Deny", Principal: "*", Action: "s3:GetObjectVersion", Resource: "arn:aws:s3:::ledger/a" };
  await buckets.setSettings("ledger", { policy: policyOf(denial) });
  expect(await saver.run(backup)).toMatchObject(live);
  expect(await snapshots.list("ledger")).toMatchObject([{ name: "monday" }, { name: "running" }]);

  expect((await admin(`backup restore ${bench.path("ledger")} ledger`)).err).toContain("not of one moment");
  await output(`backup prune ${bench.path("ledger")} --keep-last 1`);
  const [newest, ...older] = JSON.parse(await output(`backup list ${bench.path("ledger")} -o json`));
  expect([newest, older.at(-1)]).toMatchObject([{ live: [{ bucket: "ledger" }] }, { id: whole.id }]);
  expect(await saver.run(`${backup} --live`)).toMatchObject({ code: 0 });
});

test("a restore gets past the bucket's own Deny and keeps it, also under another name", async () => {
  const denialIn = (bucket: string) => ({
    ...{ Effect: "Deny", Principal: "*", Action: ["s3:PutObject", "s3:DeleteObject"] },
    Resource: `arn:aws:s3:::${bucket}/*`,
  });
  const { buckets, access, keys } = cluster.admin;
  await buckets.create("frozen");
  await cluster.admin.put("frozen/a", "x");
  const everybodyReads = { ...readDocs, Principal: "*", Resource: "arn:aws:s3:::frozen/*" };
  await buckets.setSettings("frozen", { policy: policyOf(everybodyReads, denialIn("frozen")) });
  await keys.create("intern", { allow: ["read:*"] });
  await output(`backup create ${bench.path("backup")} frozen`);
  expect(await admin(`backup restore ${bench.path("backup")} frozen --to copy`)).toMatchObject({
    code: 9,
    err: expect.stringContaining("lacks the saved policy"),
  });
  expect((await buckets.settings("copy")).settings.policy).toBe(policyOf(denialIn("copy")));
  expect(await reads("intern", "copy/a")).toBe(true);

  const hiding = { ...readDocs, Effect: "Deny", Resource: "arn:aws:s3:::frozen/*" };
  await access.setPolicy("hide", policyOf(hiding));
  await keys.create("script", { parent: "admin", limit: policyOf({ ...readDocs, Resource: "*" }, hiding) });
  const restore = `backup restore ${bench.path("backup")} frozen --to closed --allow-loss settings`;
  const readers = () => Promise.all(["admin", "intern", "script"].map((who) => reads(who, "closed/a")));
  expect(await admin(restore)).toMatchObject({ code: 0, err: expect.stringContaining("bucket set closed --open") });
  await output(restore);
  expect(await readers()).toEqual([true, false, false]);
  await output("bucket set closed --open");
  expect(await readers()).toEqual([true, true, true]);
  expect((await buckets.settings("closed")).settings.policy).toBe(policyOf(denialIn("closed")));
  expect(await admin(restore)).toMatchObject({ code: 9, err: expect.stringContaining("policy hide has a Deny") });
  await output(`${restore} --allow-exposure`);
  await output(`backup restore ${bench.path("backup")} frozen`);
  await keys.delete("script");
});

test("neither a restore nor replicate brings hidden files into an open bucket", async () => {
  const { buckets } = cluster.admin;
  const statement = (Effect: string, place: string) => ({
    ...{ ...readDocs, Effect, Principal: Effect === "Deny" ? { AWS: "intern" } : "*" },
    Resource: `arn:aws:s3:::${place}/*`,
  });
  for (const name of ["payroll", "diary", "in-use", "empty", "mirror"]) await buckets.create(name);
  for (const name of ["payroll/a", "diary/a", "in-use/b"]) await cluster.admin.put(name, "x");
  await buckets.setSettings("payroll", { policy: policyOf(statement("Deny", "payroll")) });
  await buckets.setSettings("in-use", { policy: policyOf(statement("Allow", "in-use")) });
  await output(`backup create ${bench.path("hidden")} payroll diary`);
  const restore = (line: string, run = admin) => run(`backup restore ${bench.path("hidden")} ${line}`);
  expect(await restore("payroll --to in-use")).toMatchObject({ code: 9, err: expect.stringContaining("has a Deny") });
  expect(await restore("diary --to in-use")).toMatchObject({ code: 9, err: expect.stringContaining("more public") });
  await expect(cluster.admin.stat("in-use/a")).rejects.toMatchObject({ code: "not_found" });
  expect(await restore("payroll --to empty --allow-loss settings")).toMatchObject({ code: 0 });
  expect(await reads("intern", "empty/a")).toBe(false);

  // Only an operator can read the named policies.
  const login = { ...(await loginIn(bench.path("admin.json"))), key: await cluster.keyFor("author", "all:mine") };
  const connectTo = () => connect({ endpoints: [cluster.endpoint], login, timeoutMs: 60_000 });
  const owner = (line: string) => bench.run(line.split(" "), { connectTo });
  expect(await restore("diary --to mine", owner)).toMatchObject({ code: 0 });
  expect(await Promise.all(["author", "admin", "intern"].map((who) => reads(who, "mine/a")))).toEqual([
    true,
    true,
    false,
  ]);
  expect(await owner("bucket set mine --open")).toMatchObject({ code: 0 });
  expect(await reads("intern", "mine/a")).toBe(true);

  const replicate = (from: string, more = "") =>
    as(
      "operator",
      `replicate ${from} quorumfs://${cluster.endpoint}/mirror/${from} --once -e ${cluster.endpoint} --state-file ${bench.path(`${from}.json`)}${more}`,
      { QUORUMFS_LOGIN: bench.path("admin.json") },
    );
  for (const name of ["payroll", "frozen"]) await buckets.setFeed(name, 3_600_000);
  expect(await replicate("payroll")).toMatchObject({ code: 9, err: expect.stringContaining("the bucket's policy") });
  expect(await replicate("frozen")).toMatchObject({ code: 9, err: expect.stringContaining("policy hide") });
  await expect(cluster.admin.stat("mirror/payroll/a")).rejects.toMatchObject({ code: "not_found" });
  await buckets.setSettings("mirror", { policy: policyOf(statement("Deny", "mirror/payroll")) });
  expect(await replicate("payroll")).toMatchObject({ code: 0 });
  expect(await replicate("frozen", " --allow-exposure")).toMatchObject({ code: 0 });
});

test("a restore sets the default encryption after the files, and before a policy that forbids that", async () => {
  const { buckets } = cluster.admin;
  const policyFor = (bucket: string) =>
    policyOf({
      Effect: "Deny",
      Principal: "*",
      Action: "s3:PutEncryptionConfiguration",
      Resource: `arn:aws:s3:::${bucket}`,
    });
  await buckets.create("fixed");
  await cluster.admin.put("fixed/plain", "x");
  await buckets.setSettings("fixed", { encryption: "aws:kms", policy: policyFor("fixed") });
  await output(`backup create ${bench.path("fixed")} fixed`);
  expect(await admin(`backup restore ${bench.path("fixed")} fixed --to again`)).toMatchObject({ code: 0 });
  expect((await buckets.settings("again")).settings).toMatchObject({
    encryption: "aws:kms",
    policy: policyFor("again"),
  });
  expect(await cluster.admin.stat("again/plain")).toMatchObject({ file: { size: 1 } });
  expect(await admin("bucket set again --encryption AES256")).toMatchObject({ code: 8 });
});

test("a file whose tags a Deny hides passes for whole neither in a backup nor in a replica", async () => {
  const { buckets } = cluster.admin;
  for (const name of ["tagged", "tagged-copy"]) await buckets.create(name);
  await buckets.setFeed("tagged", 3_600_000);
  await cluster.admin.put("tagged/open", "x");
  await cluster.admin.put("tagged/secret", "x", { attributes: { "s3:tags": "level=secret" } });
  const deny = (...Action: string[]) =>
    buckets.setSettings("tagged", {
      policy: policyOf({ Effect: "Deny", Principal: "*", Action, Resource: "arn:aws:s3:::tagged/*" }),
    });
  const place = bench.path("tagged");
  const replicate = () =>
    as(
      "operator",
      `replicate tagged quorumfs://${cluster.endpoint}/tagged-copy --once --allow-exposure -e ${cluster.endpoint} --state-file ${place}.json`,
      { QUORUMFS_LOGIN: bench.path("admin.json") },
    );
  const attributesOf = async (name: string) => (await cluster.admin.stat(name)).file.attributes;
  await deny("s3:*Tagging");
  const partly = (text: string) => ({ code: 9, err: expect.stringContaining(text) });
  // The second run reads no file.
  for (const _ of [1, 2])
    expect(await admin(`backup create ${place} tagged`)).toMatchObject(partly("bucket tagged: saved 1 file"));
  expect(await admin(`backup restore ${place} tagged --to untagged`)).toMatchObject(partly("--allow-exposure"));
  expect(await replicate()).toMatchObject(partly("may not read the tags"));
  for (const name of ["untagged", "tagged-copy"])
    await expect(attributesOf(`${name}/secret`)).rejects.toMatchObject({ code: "not_found" });
  await output(`backup restore ${place} tagged --to untagged --allow-exposure`);

  await deny("s3:Put*Tagging", "s3:Delete*Tagging");
  await output(`backup create ${place} tagged`);
  await output(`backup restore ${place} tagged --to retagged`);
  expect(await replicate()).toMatchObject({ code: 0 });
  for (const name of ["retagged", "tagged-copy"])
    expect(await attributesOf(`${name}/secret`)).toEqual({ "s3:tags": "level=secret" });
});

test("only an operator's restore brings back a version of a named key that is unneeded, and it says so", async () => {
  const version = "0123456789ab";
  const attributes = { "s3:envelope": JSON.stringify({ kind: "kms", key: "main", wrapped: `local:${version}:AAAA` }) };
  for (const name of ["sealed", ".named-keys"]) await cluster.admin.buckets.create(name);
  await cluster.admin.put("sealed/a", "x", { attributes, ciphertext: true });
  await output(`backup create ${bench.path("sealed")} sealed`);
  await cluster.admin.delete("sealed/a");
  const versions = [{ key: "main", version, state: "unneeded" }];
  await cluster.admin.put(".named-keys/record", JSON.stringify({ format: 1, isComplete: true, versions }));
  await cluster.admin.recovery.settleEncryptedWrites();

  const login = { ...(await loginIn(bench.path("admin.json"))), key: await cluster.keyFor("owner", "all:sealed") };
  const connectTo = () => connect({ endpoints: [cluster.endpoint], login, timeoutMs: 60_000 });
  const restore = `backup restore ${bench.path("sealed")} sealed`;
  expect(await bench.run(restore.split(" "), { connectTo })).toMatchObject({
    code: 9,
    err: expect.stringContaining(`kms keep main ${version}`),
  });
  expect(await admin(restore)).toMatchObject({ code: 0, err: expect.stringContaining("is needed again") });
  await cluster.admin.delete(".named-keys/record");
});

test("a key for a folder's name works with that folder and that file, and learns nothing of the neighbor", async () => {
  await output("bucket create work --versioning on");
  await writeFile(bench.path("note"), "x");
  for (const path of ["team", "team/a", "team-secret/a"]) await output(`put ${bench.path("note")} work/${path}`);
  const key = JSON.parse(await output("key create member --allow read,list:work/team -o json"));
  expect(key.allow).toEqual(["read,list:work/team"]);
  const login = { ...(await cluster.login()), key };
  const member = (line: string) => bench.run(line.split(" "), { connectTo: () => cluster.client(login) });
  const copy = bench.path("copy");
  for (const line of ["cat work/team", `get -r work/team ${copy}`, `sync work/team ${copy}`, "ls work/team --versions"])
    expect({ line, ...(await member(line)) }).toMatchObject({ code: 0 });
  expect((await member("ls work/team")).out.match(/work\S+/g)).toEqual(["work/team", "work/team/a"]);
  const since = (await output("feed cursor work")).trim();
  for (const path of ["team/b", "team-secret/b"]) await output(`put ${bench.path("note")} work/${path}`);
  expect((await member(`watch work/team --once --since ${since}`)).out.match(/work\S+/g)).toEqual(["work/team/b"]);
  for (const line of ["cat work/team-secret/a", "ls work/team*", "ls work", "watch work/team* --once"])
    expect({ line, ...(await member(line)) }).toMatchObject({ out: "", err: expect.stringContaining("not allowed") });
});

test("a token is sent only to a known cluster, and its session can be revoked while no SuperNode is up", async () => {
  await output(
    `role create ci --issuer ${provider.issuer} --audience ${client.audience} --subject job-* --allow all:docs`,
  );
  const tokenFile = bench.path("token");
  await writeFile(tokenFile, `${await provider.token({ sub: "job-1" })}\n`);
  const line = `login ${cluster.endpoint} --role ci --token-file ${relative(process.cwd(), tokenFile)}`;
  const declined = await bench.run(line.split(" "), { answer: false });
  expect(declined).toMatchObject({
    code: 8,
    err: expect.stringContaining(fingerprint.replaceAll(":", "").toLowerCase()),
  });
  const refusal = (text: string) => ({ code: 8, err: expect.stringContaining(text) });
  expect(await as("job", line)).toMatchObject(refusal("cannot prove which cluster it is"));
  expect(await as("job", `${line} --fingerprint ${"0".repeat(64)}`)).toMatchObject(refusal("may be an impostor"));
  expect(await as("job", `${line} --fingerprint ${fingerprint}`)).toMatchObject({ code: 0 });
  const [file] = JSON.parse((await as("job", `${line} -o json`)).out).files;
  const login = await loginIn(file);
  expect(login.session).toMatchObject({ role: "ci", tokenFile });

  await using fs = await connect({ endpoints: [cluster.endpoint], login, timeoutMs: 60_000 });
  await fs.put("docs/by-job", "x");
  expect(await as("operator", `login --file ${bench.path("admin.json")}`)).toMatchObject({ code: 0 });
  await cluster.program("supernode")[Symbol.asyncDispose]();
  expect(await as("operator", `session revoke ${login.key?.accessKey} --timeout 2s`)).toMatchObject({
    code: 0,
    err: expect.stringContaining("Not reached: the SuperNode"),
  });
  await waitUntil("the session is refused", () =>
    fs.get("docs/by-job").then(
      () => false,
      ({ code }) => code === "permission_denied",
    ),
  );
});
