/** Runs popular S3 clients with the commands that scripts typically use. */
import { appendFile, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { clone, sha256, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { S3Program } from "@quorumfs/test-support/s3";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";
import { modifiedAt, readTree, writeTree } from "../support/local-tree.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

let cluster: GatewayCluster;
let source: string;
let tree: Awaited<ReturnType<typeof readTree>>;

beforeAll(async () => {
  cluster = await startGatewayCluster({ hasProcesses: isSoak });
  source = join(cluster.directory, "source");
  await writeTree(source);
  tree = await readTree(source);
});

afterAll(() => cluster[Symbol.asyncDispose]());

describeWith("aws")("aws", () => {
  let aws: S3Program;
  const s3 = (...args: readonly string[]) => aws.run("s3", ...args);
  beforeAll(() => {
    aws = new S3Program(cluster, "aws", { args: ["--endpoint-url", cluster.s3Url] });
  });

  test("sync uploads a tree, and nothing twice", async () => {
    await cluster.admin.buckets.create("aws-cli");
    await s3("sync", source, "s3://aws-cli/tree", "--only-show-errors");
    expect(await s3("sync", source, "s3://aws-cli/tree")).toBe("");
    for (const [path, hash] of Object.entries(tree))
      expect(sha256((await cluster.admin.get(`aws-cli/tree/${path}`)).content)).toBe(hash);
  });

  // In CI, rclone moves, links and removes.
  soakTest("cp, mv, presign, rm, rb and ls work", async () => {
    const notes = join(source, "notes.txt");
    await s3("cp", notes, "s3://aws-cli/notes.txt", "--only-show-errors", "--metadata", "owner=Zoe");
    await s3("mv", "s3://aws-cli/notes.txt", "s3://aws-cli/moved.txt", "--only-show-errors");
    const head = await aws.run("s3api", "head-object", "--bucket", "aws-cli", "--key", "moved.txt");
    expect(JSON.parse(head)).toMatchObject({
      ContentLength: 12,
      ContentType: "text/plain",
      Metadata: { owner: "Zoe" },
    });
    const answer = await fetch((await s3("presign", "s3://aws-cli/moved.txt", "--expires-in", "60")).trim());
    expect([answer.status, await answer.text()]).toEqual([200, "Bring milk.\n"]);
    await expect(s3("cp", "s3://aws-cli/notes.txt", "-")).rejects.toThrow("404");
    await expect(s3("rb", "s3://aws-cli")).rejects.toThrow("BucketNotEmpty");
    await s3("rm", "--recursive", "s3://aws-cli", "--only-show-errors");
    await s3("rb", "s3://aws-cli");
    expect(await s3("ls")).not.toContain("aws-cli");
  });
});

describeWith("rclone")("rclone", () => {
  let rclone: S3Program;
  beforeAll(() => {
    rclone = new S3Program(cluster, "rclone", {
      environment: {
        RCLONE_CONFIG_Q_TYPE: "s3",
        RCLONE_CONFIG_Q_PROVIDER: "Other",
        RCLONE_CONFIG_Q_ENDPOINT: cluster.s3Url,
        RCLONE_CONFIG_Q_ACCESS_KEY_ID: cluster.adminKey.accessKey,
        RCLONE_CONFIG_Q_SECRET_ACCESS_KEY: cluster.adminKey.secretKey,
      },
    });
  });

  test("sync and check work in both directions, and keep modification times", async () => {
    const copy = join(cluster.directory, "rclone-copy");
    await rclone.run("mkdir", "q:rclone");
    await rclone.run("sync", source, "q:rclone/tree");
    await rclone.run("check", "--download", source, "q:rclone/tree");
    await rclone.run("sync", "q:rclone/tree", copy);
    expect(await readTree(copy)).toEqual(tree);
    expect((await stat(join(copy, "deep/large.bin"))).mtime).toEqual(modifiedAt);
  });

  test("the manual's remote uploads a file with a key that may not create buckets", async () => {
    const key = await (await cluster.client()).keys.create("uploader", { allow: ["read,write,list:files"] });
    const [, line] = /^rclone (config create .*\\\n.*)/m.exec(await readFile(`${clone}docs/guides/S3.md`, "utf8"));
    const filled = line
      .replace("http://127.0.0.1:9000", cluster.s3Url)
      .replace("$AWS_ACCESS_KEY_ID", key.accessKey)
      .replace("$AWS_SECRET_ACCESS_KEY", key.secretKey);
    await rclone.run(...filled.split(/[\s\\]+/));
    await waitUntil("the gateway knows the key", () => rclone.run("ls", "quorumfs:files").then(() => true));
    await rclone.run("copy", join(source, "notes.txt"), "quorumfs:files/inbox");
    expect(await rclone.run("cat", "quorumfs:files/inbox/notes.txt")).toBe("Bring milk.\n");
  });

  test("sync uploads changed files and deletes removed ones", async () => {
    const changed = join(cluster.directory, "rclone-changed");
    await rclone.run("copy", "q:rclone/tree", changed);
    await rm(join(changed, "empty"));
    await appendFile(join(changed, "notes.txt"), "Bring bread.\n");
    await rclone.run("sync", changed, "q:rclone/tree");
    expect(await rclone.run("lsf", "-R", "--files-only", "--format", "ps", "q:rclone/tree")).not.toContain("empty");
    expect(await rclone.run("cat", "q:rclone/tree/notes.txt")).toBe("Bring milk.\nBring bread.\n");
    await expect(rclone.run("check", source, "q:rclone/tree")).rejects.toThrow("2 differences");
  });

  test("moveto, link and purge work", async () => {
    await rclone.run("moveto", "q:rclone/tree/deep/large.bin", "q:rclone/larger.bin");
    expect(await rclone.run("lsf", "-R", "--files-only", "q:rclone")).toMatch(/^larger\.bin\n(?!.*large\.bin)/s);
    const answer = await fetch((await rclone.run("link", "--expire", "1m", "q:rclone/tree/notes.txt")).trim());
    expect(await answer.text()).toContain("Bring bread.");
    await rclone.run("purge", "q:rclone");
    expect(await rclone.run("lsd", "q:")).not.toContain("rclone");
  });
});

describeWith("s3cmd")("s3cmd", () => {
  let s3cmd: S3Program;
  beforeAll(async () => {
    const config = join(cluster.directory, "s3cfg");
    const address = new URL(cluster.s3Url).host;
    const lines = ["[default]", `host_base = ${address}`, `host_bucket = ${address}`, "use_https = False"];
    await writeFile(config, lines.join("\n"));
    s3cmd = new S3Program(cluster, "s3cmd", {
      args: ["--config", config, "--no-progress", "--multipart-chunk-size-mb=5"],
    });
  });

  // In CI, aws and rclone do the same, and access.test.ts has a link with a signature of version 2.
  soakTest("mb, put, info, sync, get, mv, signurl, del and rb work", async () => {
    await s3cmd.run("mb", "s3://s3cmd");
    await s3cmd.run("put", join(source, "notes.txt"), "s3://s3cmd/notes.txt");
    expect(await s3cmd.run("info", "s3://s3cmd")).toMatch(/Location: +us-east-1/);
    expect(await s3cmd.run("info", "s3://s3cmd/notes.txt")).toMatch(/File size: 12\n[^]*MD5 sum: +[0-9a-f]{32}\n/);
    await s3cmd.run("sync", `${source}/`, "s3://s3cmd/tree/");
    const copy = join(cluster.directory, "s3cmd-copy");
    await s3cmd.run("sync", "s3://s3cmd/tree/", `${copy}/`);
    expect(await readTree(copy)).toEqual(tree);
    await s3cmd.run("mv", "s3://s3cmd/notes.txt", "s3://s3cmd/moved.txt");
    const answer = await fetch((await s3cmd.run("signurl", "s3://s3cmd/moved.txt", "+60")).trim());
    expect(await answer.text()).toBe("Bring milk.\n");
    await s3cmd.run("del", "--recursive", "--force", "s3://s3cmd");
    await s3cmd.run("rb", "s3://s3cmd");
  });
});

describeWith("restic")("restic", () => {
  // In CI, aws and rclone write, list, read and delete.
  soakTest("init, two backups, a check of all data, restore, forget and prune work", async () => {
    const restic = new S3Program(cluster, "restic", {
      args: ["--repo", `s3:${cluster.s3Url}/restic/repository`],
      environment: { RESTIC_PASSWORD: "of this test" },
    });
    const saved = join(cluster.directory, "saved");
    await writeTree(saved);
    await restic.run("init");
    await restic.run("backup", saved);
    await writeFile(join(saved, "later.txt"), "written later");
    await restic.run("backup", saved);
    expect(await restic.run("check", "--read-data")).toContain("no errors were found");
    const restored = join(cluster.directory, "restored");
    await restic.run("restore", "latest", "--target", restored);
    expect(await readTree(join(restored, saved))).toEqual(await readTree(saved));
    await restic.run("forget", "--keep-last", "1", "--prune");
    expect(await restic.run("check")).toContain("no errors were found");
    expect(await readFile(join(restored, saved, "later.txt"), "utf8")).toBe("written later");
  });
});
