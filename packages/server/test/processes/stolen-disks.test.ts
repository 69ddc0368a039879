/** What the disks of a machine with `--encrypt-with` give away. The tests follow one machine, which begins plain. */
import { createHash, randomBytes } from "node:crypto";
import {
  cpSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { DiskKey } from "@quorumfs/platform";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  ClusterSecret,
  connectAs,
  filesBelow,
  leaksIn,
  localPorts,
  Program,
} from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";

jest.setTimeout(180_000);

let scratch: TemporaryDirectory;
let port: number;
let server: Program | undefined;
let secret: string;
/** Each with a name for the failure's message. */
let secrets: Record<string, string>;

const at = (...names: string[]) => join(scratch.path, ...names);
const app = { accessKey: "app", secretKey: "the-secret-of-the-app" };

beforeAll(async () => {
  buildOnce();
  scratch = await temporaryDirectory("quorumfs-test-");
  port = await localPorts(182);
  for (const name of ["first", "second"]) writeFileSync(at(name), randomBytes(32).toString("hex"), { mode: 0o600 });
  for (const disk of ["a", "b"]) {
    mkdirSync(at("machine", disk), { recursive: true });
    writeFileSync(at("machine", disk, "join"), "");
  }
}, buildTimeoutMs);

afterAll(async () => {
  await server?.stop();
  await scratch.remove();
});

function launch(...flags: string[]): Program {
  const disks = `--disks=${at("machine/a")},${at("machine/b")}`;
  const args = [`--port=${port}`, `--s3-port=${port + 181}`, `--data-dir=${at("machine/data")}`, disks, ...flags];
  const environment = { QUORUMFS_ACCESS_KEY: app.accessKey, QUORUMFS_SECRET_KEY: app.secretKey };
  return (server = new Program(binary("server"), args, environment));
}

const storedFiles = () => filesBelow(at("machine"));
const leaks = () => leaksIn(at("machine"), secrets);

async function note(): Promise<string> {
  await using client = await connectAs(`127.0.0.1:${port}`, app);
  return Buffer.from((await client.get("files/note")).content).toString();
}

/** Runs a command with a key in place of a login. @returns the signed notes in its cache */
async function notesAfterCommand(): Promise<string[]> {
  const variables = { MINIO_ROOT_USER: app.accessKey, MINIO_ROOT_PASSWORD: app.secretKey };
  const args = ["cat", "files/note", `--endpoint=127.0.0.1:${port}`];
  expect(await runAsUser(at("shell"), args, variables)).toMatchObject({ code: 0 });
  return globSync("quorumfs/authority-*", { cwd: at("shell") });
}

test("a plain machine that gets a key keeps its files and keys, and no secret stays readable", async () => {
  await launch().said(/^ready /m);
  secret = readFileSync(at("machine/data/secret"), "utf8");
  const { key } = new ClusterSecret(secret, "the test");
  secrets = { secret: secret.trim(), admin: key.secretKey, app: app.secretKey, "a private key": "PRIVATE KEY" };
  await using client = await connectAs(`127.0.0.1:${port}`, key);
  await client.put("files/note", Buffer.from("Bring milk."));
  expect(await notesAfterCommand()).toHaveLength(1);
  await server?.stop();

  // Without room for one disk's records, no role begins. A sparse tail makes them look as large as the free space.
  const records = at("machine/b/records/data.mdb");
  const [{ size }, { bavail, bsize }] = [statSync(records), statfsSync(records)];
  truncateSync(records, bavail * bsize);
  await launch(`--encrypt-with=${at("first")}`).said("make room, or start the node without --encrypt-with");
  await server?.ended;
  truncateSync(records, size);
  expect(readFileSync(at("machine/data/secret"), "utf8")).toBe(secret);

  // What repairs, crashes and a removed SuperNode leave behind.
  for (const [from, to] of [
    ["data/secret", "data/secret.damaged"],
    ["data/s3/access-keys", "data/s3/access-keys.77-1.new"],
    ["data/supernode", "data/supernode-removed"],
    ["data/supernode/control", "data/supernode/set-aside-1"],
    ["a/_server/rows", "a/_server/rows-left-over"],
  ] as const)
    cpSync(at("machine", from), at("machine", to), { recursive: true });
  expect(leaks()).toEqual(expect.arrayContaining(["app in a/_server/rows", "a private key in b/_server/files"]));

  await launch(`--encrypt-with=${at("first")}`).said(/^ready /m);
  expect(await note()).toBe("Bring milk.");
  expect(leaks()).toEqual([]);
});

test("a command removes the note with which a thief could guess its password, and writes no new one", async () => {
  expect([await notesAfterCommand(), await notesAfterCommand()]).toEqual([[], []]);
});

test("the printed command logs in, and so does the server's variable, which also encrypts the stored login", async () => {
  const [, ...words] = /^login (.*)$/m.exec(server?.stdout ?? "")?.[1]?.split(" ") ?? [];
  expect(await runAsUser(at("home"), words)).toMatchObject({ code: 0 });
  expect(await runAsUser(at("home"), words.slice(0, -2))).toMatchObject({
    stderr: expect.stringContaining("is encrypted; give its key with --encrypt-with"),
  });

  const container = { QUORUMFS_ENCRYPT_WITH: at("first") };
  const adminLogin = at("machine/data/supernode/admin-login.json");
  expect(await runAsUser(at("machine/home"), ["login", "--file", adminLogin], container)).toMatchObject({ code: 0 });
  expect(await runAsUser(at("machine/home"), ["key", "list"], container)).toMatchObject({ code: 0 });
  expect(leaks()).toEqual([]);
  rmSync(at("machine/home"), { recursive: true });

  const decrypted = await runAsUser(at("home"), ["decrypt", at("machine/data/secret"), "--encrypt-with", at("first")]);
  expect(decrypted.stdout).toBe(secret);
  await server?.stop();
});

test.each(["with", "without"])("%s its data directory, a missing or wrong key changes nothing", async (how) => {
  if (how === "without") rmSync(at("machine/data"), { recursive: true });
  const digests = () =>
    storedFiles()
      .filter(([name]) => name !== "data/lock")
      .map(([name, content]) => `${name} ${createHash("sha1").update(content).digest("hex")}`);
  const before = digests();
  await launch().said(/is encrypted; give its key with --encrypt-with/);
  await server?.ended;
  await launch(`--encrypt-with=${at("second")}`).said(/is encrypted with another key/);
  await server?.ended;
  expect(digests()).toEqual(before);
});

test("the disks rebuild the data directory under a new key, after which the old one opens nothing", async () => {
  await launch(`--encrypt-with=${at("second")}`, `--old-key=${at("first")}`).said(/^ready /m);
  await server?.stop();
  const newKey = await DiskKey.read({ encryptWith: at("second"), oldKey: "" });
  // `_server/files` has its lines inside JSON.
  const lines = storedFiles().flatMap(([name, content]) =>
    Array.from(content.toString("latin1").matchAll(/quorumfs-encrypted-1 \w+ [\w+/=]+/g), ([line]) => ({ name, line })),
  );
  expect(lines.length).toBeGreaterThan(10);
  expect(lines.filter(({ line }) => !newKey.isCurrent(line)).map(({ name }) => name)).toEqual([]);

  await launch(`--encrypt-with=${at("second")}`).said(/^ready /m);
  expect(await note()).toBe("Bring milk.");
  await server?.stop();
  expect(leaks()).toEqual([]);
});
