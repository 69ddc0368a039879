/**
 * Three servers that share only MinIO's root user, as in MinIO's own Compose file and chart. Each has two drives, and
 * those of the first are on different file systems.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { Secret } from "@quorumfs/service/settings";
import { binary, buildOnce, buildTimeoutMs, Program, waitUntil } from "@quorumfs/test-support";
import { SecretExchange } from "../../src/minio/adapters/secret-exchange.js";

jest.setTimeout(400_000);

const [first, second] = ["minioadmin", "a better password"];
const machines = new Map<number, Program>();
const object = { Bucket: "notes", Key: "a" };
let directory: string;
let otherDisk: string;
let port: number;

const hostOf = (number: number) => `127.0.0.${number}`;
const secretOf = (number: number) =>
  readFileSync(join(directory, `${number}/data1/${number === 1 ? "_server/data" : "_quorumfs"}/secret`), "utf8").trim();

function emptyDrive(path: string): void {
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { recursive: true });
}

function start(number: number, password: string): Program {
  const drives = `http://127.0.0.{1...3}:${port + 181}/proc/self/cwd/data{1...2}`;
  // These and the working directory stand in for the container's own name and volumes.
  const own = ["--host", hostOf(number), "--address", `${hostOf(number)}:${port + 181}`];
  const program = new Program(
    binary("server"),
    ["server", drives, ...own, "--port", String(port)],
    { HOME: directory, MINIO_ROOT_USER: "minioadmin", MINIO_ROOT_PASSWORD: password },
    join(directory, String(number)),
  );
  machines.set(number, program);
  return program;
}

async function stop(number: number): Promise<void> {
  machines.get(number).signal("SIGTERM");
  await machines.get(number).ended;
}

async function withS3<Result>(number: number, password: string, use: (s3: S3) => Promise<Result>): Promise<Result> {
  const credentials = { accessKeyId: "minioadmin", secretAccessKey: password };
  const endpoint = `http://${hostOf(number)}:${port + 181}`;
  const s3 = new S3({ endpoint, region: "us-east-1", forcePathStyle: true, credentials });
  return use(s3).finally(() => s3.destroy());
}

/** Why a new machine with this password is refused. It asks again while a busy peer gives no verdict. */
async function refusalOf(number: number, password: string): Promise<string> {
  const root = { accessKey: "minioadmin", secretKey: new Secret(password), isEnabled: true, isDefault: false };
  const exchange = new SecretExchange(root, { config: undefined, directory: undefined, log: silentLog });
  let answer;
  await waitUntil("the peer gives a verdict", async () => {
    answer = await exchange.ask({ host: hostOf(number), port });
    return !/^(does not answer|cannot check)/.test(answer.failure ?? "");
  });
  if (!("failure" in answer)) throw new Error("it was given the secret");
  return answer.failure;
}

beforeAll(async () => {
  buildOnce();
  directory = mkdtempSync(join(tmpdir(), "quorumfs-shared-root-"));
  otherDisk = mkdtempSync("/dev/shm/quorumfs-shared-root-");
  for (const number of [1, 2, 3]) emptyDrive(join(directory, `${number}/data1`));
  symlinkSync(otherDisk, join(directory, "1/data2"));
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
}, buildTimeoutMs);

afterAll(async () => {
  await Promise.all([...machines.keys()].map(stop));
  for (const path of [directory, otherDisk]) rmSync(path, { recursive: true, force: true });
});

test("they found one cluster with a random secret", async () => {
  await Promise.all([3, 2, 1].map((number) => start(number, first).said(/^API: http:/m)));
  expect(secretOf(1)).toMatch(/^qfs-secret-[\da-f]{64}$/);
  expect([secretOf(2), secretOf(3)]).toEqual([secretOf(1), secretOf(1)]);
  expect(machines.get(1).stderr).toContain("server.secret-shared");
  await withS3(1, first, (s3) => s3.createBucket({ Bucket: object.Bucket }));
  await withS3(2, first, (s3) => s3.putObject({ ...object, Body: "Bring milk." }));
});

test("a login at one machine's console holds at the others", async () => {
  const api = (number: number) => `http://${hostOf(number)}:${port + 80}/api`;
  const headers = { "x-quorumfs-console": "1", "content-type": "application/json" };
  const body = JSON.stringify({ accessKey: "minioadmin", secretKey: first });
  const login = await fetch(`${api(1)}/login`, { method: "POST", headers, body });
  const [cookie] = login.headers.get("set-cookie").split(";");
  for (const number of [2, 3]) {
    await waitUntil("it lists the keys", async () => (await fetch(`${api(number)}/keys`, { headers: { cookie } })).ok);
  }
});

test("a new password on one machine splits nothing, and the old one no longer gets the secret anywhere", async () => {
  await stop(2);
  await start(2, second).said(/^ready /m);
  const read = () => withS3(3, second, async (s3) => (await s3.getObject(object)).Body.transformToString());
  const condition = () => read().then(Boolean, () => false);
  await waitUntil("the new password works", condition, 120_000);
  expect(await read()).toBe("Bring milk.");
  expect(await refusalOf(2, first)).toContain("has another MINIO_ROOT");
  // This machine still has the old password in its settings.
  expect(await refusalOf(3, first)).toContain("password replaced");
});

test("the first machine, once it has lost its volumes, joins with the new password and founds nothing", async () => {
  await stop(1);
  for (const drive of [join(directory, "1/data1"), otherDisk]) emptyDrive(drive);
  await start(1, second).said("server.joining");
  expect(secretOf(1)).toBe(secretOf(2));
});
