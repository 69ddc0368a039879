import { spawnSync } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { Agent } from "node:https";
import { formatLogin, type QuorumFs } from "@quorumfs/client";
import { privateFile } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, clone, type Cluster, Program, startCluster } from "@quorumfs/test-support";
import { soakTest } from "@quorumfs/test-support/suite";

let cluster: Cluster<"secure">;
let admin: QuorumFs;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "secure", nodes: 1 });
  admin = await cluster.client(await cluster.login());
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs the command as a user with this home directory. */
function quorumfs(home: string, args: readonly string[], environment: Readonly<Record<string, string>> = {}): Ran {
  const { PATH, NODE_OPTIONS } = process.env;
  const own = { PATH, NODE_OPTIONS, HOME: join(cluster.directory, home), ...environment };
  const options = { encoding: "utf8", env: own } as const;
  const script = `${clone}packages/cli/bin/quorumfs.js`;
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, "-e", cluster.endpoint, ...args], options);
  return { code: status, out: stdout, err: stderr };
}

test("the command line logs in with a key, is limited to its permissions, and logs out", async () => {
  const { accessKey, secretKey } = await admin.keys.create("dev", { allow: ["all:files"] });
  const key = { QUORUMFS_ACCESS_KEY: accessKey, QUORUMFS_SECRET_KEY: secretKey };
  expect(quorumfs("dev", ["ls", "files"])).toMatchObject({ code: 8, err: expect.stringContaining("quorumfs login") });
  expect(quorumfs("dev", ["login"], { ...key, QUORUMFS_SECRET_KEY: "another secret" }).err).toContain(
    "secret is wrong",
  );
  expect(quorumfs("dev", ["login"])).toMatchObject({ err: expect.stringContaining("QUORUMFS_SECRET_KEY") });
  const login = quorumfs("dev", ["login", "-o", "json"], key);
  expect(login).toMatchObject({ code: 0 });
  const { files } = JSON.parse(login.out) as { files: readonly string[] };
  expect(files.map((file) => statSync(file).mode & 0o777)).toEqual([0o600]);
  expect(login.out + login.err).not.toContain(secretKey);
  const source = join(cluster.directory, "source");
  await privateFile(source).write("hello");
  expect(quorumfs("dev", ["put", source, "files/hello"])).toMatchObject({ code: 0 });
  expect(quorumfs("dev", ["cat", "files/hello"])).toMatchObject({ code: 0, out: "hello" });
  expect(quorumfs("dev", ["key", "list"]).err).toContain("access key dev is not allowed to operate the cluster");
  expect(quorumfs("dev", ["logout"])).toMatchObject({ code: 0 });
  expect(quorumfs("dev", ["ls", "files"]).code).toBe(8);
});

test("an administrator issues a certificate that works until its key is revoked", async () => {
  const file = join(cluster.directory, "supernode/admin-login.json");
  expect(quorumfs("admin", ["login", "--file", file, cluster.endpoint])).toMatchObject({ code: 0 });
  expect(quorumfs("admin", ["key", "create", "robot", "--allow", "read,list:files"])).toMatchObject({ code: 0 });
  const certificate = quorumfs("admin", ["cert", "client", "robot"]);
  const path = join(cluster.directory, "robot.json");
  await privateFile(path).write(certificate.out);
  const robot = { QUORUMFS_LOGIN: path };
  expect(quorumfs("robot", ["ls", "files"], robot)).toMatchObject({ code: 0 });
  expect(quorumfs("robot", ["bucket", "create", "mine"], robot).err).toContain(
    "not allowed to create, configure or delete bucket mine",
  );
  expect(quorumfs("admin", ["key", "revoke", "robot"])).toMatchObject({ code: 0 });
  expect(quorumfs("robot", ["ls", "files"], robot).err).toContain("was revoked");
  expect(quorumfs("admin", ["doctor", "--no-disk"]).out).toMatch(/ok +tls +required/);
});

// In CI, keys.test.ts reaches a joined gateway over HTTPS.
soakTest("S3 clients reach a joined gateway over HTTPS with the cluster's authority", async () => {
  const { token } = await admin.security.createJoinToken();
  const directory = join(cluster.directory, "s3");
  const places = [
    "--port",
    "0",
    "--metrics-port",
    "off",
    "--data-dir",
    directory,
    "--log-dir",
    join(directory, "logs"),
  ];
  const script = `${clone}packages/s3-gateway/bin/quorumfs-s3.js`;
  await using gateway = new Program(script, ["--join", `${token}@${cluster.endpoint}`, ...places]);
  await gateway.said(/^ready /m);
  const port = /^ready \S+:(\d+)$/m.exec(gateway.stdout)?.[1] ?? "";
  const { accessKey, secretKey } = await admin.keys.create("s3", { allow: ["read,write:files/s3/"] });
  const client = new S3Client({
    endpoint: `https://localhost:${port}`,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: { accessKeyId: accessKey, secretAccessKey: secretKey },
    requestHandler: { httpsAgent: new Agent({ ca: readFileSync(join(directory, "tls/authority.pem")) }) },
  });
  await client.send(new PutObjectCommand({ Bucket: "files", Key: "s3/a", Body: "over TLS" }));
  const { Body } = await client.send(new GetObjectCommand({ Bucket: "files", Key: "s3/a" }));
  expect(await Body?.transformToString()).toBe("over TLS");
  await expect(client.send(new GetObjectCommand({ Bucket: "files", Key: "a" }))).rejects.toMatchObject({
    name: "AccessDenied",
  });
  client.destroy();
});

// In CI, changes.test.ts runs the generator with a login file.
soakTest("the workload generator runs several processes with a login file", async () => {
  const path = join(cluster.directory, "workload.json");
  await privateFile(path).write(formatLogin(await cluster.login()));
  const size = ["--ops", "100", "--files", "20", "--concurrency", "8", "--processes", "2", "--verify"];
  const program = new Program(binary("workload"), ["--endpoint", cluster.endpoint, ...size], { QUORUMFS_LOGIN: path });
  expect(await program.ended).toMatchObject({ code: 0 });
  expect(program.stdout).toContain("failed operations: 0");
});
