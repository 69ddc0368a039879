/**
 * Tests replication to third-party stores. Only the soak tests use all of them. A store that is not installed is
 * skipped.
 */
import { createHash } from "node:crypto";
import {
  GetObjectCommand,
  GetObjectTaggingCommand,
  HeadObjectCommand,
  paginateListObjectsV2,
  PutObjectCommand,
} from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { decodeWords } from "@quorumfs/platform";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { describeWith } from "@quorumfs/test-support/needs";
import { type OtherStore, startOtherStore, startProxy } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";

let cluster: Cluster;
let fs: QuorumFs;
let store: OtherStore;
let bucket: string;
let buckets = 0;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  fs = await cluster.client();
});

afterAll(() => cluster.close());

/** Starts a new source bucket, which is replicated to a prefix of the same name. Each file holds its own path. */
async function createSource(paths: readonly string[]): Promise<void> {
  bucket = `source-${(buckets += 1)}`;
  await fs.buckets.create(bucket);
  await addFiles(paths);
}

async function addFiles(paths: readonly string[]): Promise<void> {
  await Promise.all(paths.map((path) => fs.put(`${bucket}/${path}`, path)));
}

function replicate(...flags: string[]) {
  const args = ["replicate", bucket, `s3://${store.bucket}/${bucket}`, ...flags];
  const home = { XDG_STATE_HOME: cluster.dataDir, XDG_CONFIG_HOME: cluster.dataDir };
  return runInProcess(args, {
    ...store.environment,
    ...home,
    QUORUMFS_ENDPOINT: cluster.endpoints.join(),
  });
}

/**
 * Replicates once.
 * @returns the last status, and the paths that were reported as failed
 */
async function catchUp(...flags: string[]) {
  const { code, stdout, stderr } = await replicate("--once", "-o", "json", ...flags);
  const messages = stderr.split("\n").flatMap((line) => /"message":("(?:[^"\\]|\\.)*")/.exec(line)?.[1] ?? []);
  const paths = messages.flatMap(
    (text) => /^cannot replicate [^/]*\/(.*?): /s.exec(String(JSON.parse(text)))?.[1] ?? [],
  );
  const status = JSON.parse(stdout.split("\n").at(-2) ?? "{}") as object;
  return { code, ...status, stderr, failed: [...new Set(paths)].sort() };
}

const objectAt = (path: string) => ({ Bucket: store.bucket, Key: `${bucket}/${path}` });

/** What a restore would get: the content of each object that the store lists. */
async function restored(): Promise<Record<string, string | undefined>> {
  const files: Record<string, string | undefined> = {};
  for await (const page of paginateListObjectsV2(
    { client: store.s3 },
    { Bucket: store.bucket, Prefix: `${bucket}/` },
  )) {
    for (const { Key = "" } of page.Contents ?? []) {
      const { Body } = await store.s3.send(new GetObjectCommand({ Bucket: store.bucket, Key }));
      files[Key.slice(bucket.length + 1)] = await Body?.transformToString();
    }
  }
  return files;
}

const intact = (paths: readonly string[]) => Object.fromEntries(paths.map((path) => [path, path]));

/** Writes a copy as release 0.1.0 did, which checked no names. */
async function putOldCopy(path: string, { content = path, ...headers }: Record<string, string> = {}): Promise<void> {
  const { etag, attributes } = (await fs.stat(`${bucket}/${path}`)).file;
  const hash = createHash("sha256")
    .update(JSON.stringify(Object.entries(attributes)))
    .digest("hex");
  const Metadata = { "quorumfs-source": `${etag} ${hash.slice(0, 16)}` };
  await store.s3.send(new PutObjectCommand({ ...objectAt(path), Body: content, Metadata, ...headers }));
}

const first = ["a/b", "file", "folder/x", "a.txt", "a b+c%20&?#", "ü😀", "line\n"];
const clashing = ["a//b", "a/./b", "c/../a/b", "/file", "file/x", "folder"];
const stores = [
  { name: "minio", refused: [...clashing, "x".repeat(300)] },
  { name: "weed", refused: [...clashing, "x".repeat(300), "a\\b", "dir/"] },
  { name: "garage", refused: [] as string[] },
] as const;

for (const { name, refused } of isSoak ? stores : stores.slice(0, 1)) {
  describeWith(name)(name, () => {
    beforeAll(async () => {
      store = await startOtherStore(name);
    });
    afterAll(async () => store[Symbol.asyncDispose]());

    test("each name is stored unchanged or reported, and never overwrites, hides or deletes another", async () => {
      const later = [...clashing, "x".repeat(300), "a\\b"];
      await createSource(first);
      // SeaweedFS may answer 500 while it creates the volumes of a new bucket; that is logged and retried.
      const stderr = name === "weed" ? expect.stringMatching(/^(.*InternalError.*\(retrying\).*\n)*$/) : "";
      expect(await catchUp()).toMatchObject({ code: 0, state: "in sync", stderr });
      await addFiles(later);
      await fs.put(`${bucket}/dir/`, "");
      expect(await catchUp("--verify")).toMatchObject({
        ...(refused.length > 0 ? { code: 9, state: "failing" } : { code: 0, state: "in sync" }),
        failed: [...refused].sort(),
      });
      const all = Object.entries({ ...intact([...first, ...later]), "dir/": "" });
      expect(await restored()).toEqual(Object.fromEntries(all.filter(([path]) => !refused.includes(path))));

      for (const path of [...later, "dir/"]) await fs.delete(`${bucket}/${path}`);
      expect(await catchUp()).toMatchObject({ code: 0, state: "in sync", copied: 0 });
      expect(await restored()).toEqual(intact(first));
    });

    test("files and directories of the same name that are copied at the same time do not damage each other", async () => {
      const paths = ["a", "a/b", "a/b/c", "a/d", "z"];
      await createSource(paths);
      const { failed } = await catchUp();
      expect(await restored()).toEqual(intact(paths.filter((path) => !failed.includes(path))));
      expect(failed.length).toBeLessThanOrEqual(name === "garage" ? 0 : 3);
    });

    test("text in attributes arrives intact, even on a multipart file, and --verify repairs it", async () => {
      const disposition = 'attachment; filename="é.pdf"';
      const attributes = { "content-disposition": disposition, owner: "José", note: "a  b", "s3:tags": "a=b" };
      await createSource(["forged"]);
      await fs.put(`${bucket}/small`, "small", { attributes });
      await fs.put(`${bucket}/large`, Buffer.alloc(8 * 1024 * 1024 + 1, "large"), { attributes });
      await fs.put(`${bucket}/old`, "old", { attributes: { "content-disposition": disposition } });
      await putOldCopy("old", { ContentDisposition: `=?UTF-8?B?${Buffer.from(disposition).toString("base64")}?=` });
      await putOldCopy("forged", { content: "FORGED" });
      expect(await catchUp("--verify", "--overwrite")).toMatchObject({ code: 0, state: "in sync", copied: 4 });
      const utf8 = (bytes = "") => Buffer.from(bytes, "latin1").toString();
      for (const path of ["small", "large", "old"]) {
        const { ContentDisposition, Metadata = {} } = await store.s3.send(new HeadObjectCommand(objectAt(path)));
        // Garage accepts only ASCII in this header.
        expect(utf8(ContentDisposition)).toBe(
          name === "garage" ? "attachment; filename*=UTF-8''%C3%A9.pdf" : disposition,
        );
        if (path === "old") continue;
        expect(utf8(Metadata["owner"])).toBe("José");
        expect(decodeWords(Metadata["note"] ?? "")).toBe("a  b");
      }
    });

    if (name !== "minio") return;

    test("--verify reports the copies that the store has but does not list", async () => {
      await createSource(["a", "a/b", "a/b/c"]);
      for (const path of ["a", "a/b", "a/b/c"]) await putOldCopy(path);
      expect(await catchUp("--verify", "--overwrite")).toMatchObject({
        code: 9,
        state: "failing",
        failed: ["a/b", "a/b/c"],
      });
    });

    test("a name is refused if the store unexpectedly treats it as another name", async () => {
      await createSource([]);
      await fs.put(`${bucket}/dir/`, "");
      await catchUp();
      await addFiles(["dir__XLDIR__"]);
      expect(await catchUp()).toMatchObject({ code: 9, failed: ["dir__XLDIR__"] });
      await fs.delete(`${bucket}/dir__XLDIR__`);
      expect(await catchUp()).toMatchObject({ code: 0, deleted: 0 });
      expect(await restored()).toEqual({ "dir/": "" });
    });

    test("a name that gets status 500 is reported, and the other files are copied", async () => {
      await using proxy = await startProxy(store.url, {
        refuse: ({ url }) => (url?.endsWith("/bad") ? 500 : undefined),
      });
      const good = Array.from({ length: 20 }, (_, index) => `good-${index}`);
      await createSource(["bad", ...good]);
      const flags = ["--s3-endpoint", proxy.url];
      expect(await catchUp(...flags)).toMatchObject({ code: 9, copied: good.length, failed: ["bad"] });
      await fs.delete(`${bucket}/bad`);
      expect(await catchUp(...flags)).toMatchObject({ code: 0, state: "in sync" });
    });

    test("a store that refuses tags and omits Content-Length gets every file, and the tags stay owed", async () => {
      await using proxy = await startProxy(store.url, {
        refuse: ({ headers, url }) => (headers["x-amz-tagging"] || url?.includes("?tagging") ? 501 : undefined),
        omit: "content-length",
      });
      await createSource(["plain"]);
      const attributes = { "s3:tags": "a=b" };
      await fs.put(`${bucket}/small`, "small", { attributes });
      await fs.put(`${bucket}/large`, Buffer.alloc(8 * 1024 * 1024 + 1), { attributes });
      const flags = ["--verify", "--s3-endpoint", proxy.url];
      // The second run copies nothing.
      for (const _ of [1, 2]) expect(await catchUp(...flags)).toMatchObject({ code: 9, failed: ["large", "small"] });
      expect(Object.keys(await restored())).toEqual(["large", "plain", "small"]);
      expect(await catchUp(...flags, "--allow-loss", "tags")).toMatchObject({ code: 0, state: "in sync", copied: 0 });
      expect(await catchUp("--overwrite")).toMatchObject({ code: 0, state: "in sync", copied: 0 });
      const { TagSet } = await store.s3.send(new GetObjectTaggingCommand(objectAt("large")));
      expect(TagSet).toEqual([{ Key: "a", Value: "b" }]);
    });

    test("a store that answers 400 to tags gets those files once their loss is accepted", async () => {
      await using proxy = await startProxy(store.url, {
        refuse: ({ headers, url }) => (headers["x-amz-tagging"] || url?.includes("?tagging") ? 400 : undefined),
      });
      await createSource(["plain"]);
      await fs.put(`${bucket}/tagged`, "tagged", { attributes: { "s3:tags": "a=b" } });
      expect(await catchUp("--s3-endpoint", proxy.url)).toMatchObject({ code: 9, failed: ["tagged"] });
      expect(await restored()).toEqual(intact(["plain"]));
      expect(await catchUp("--s3-endpoint", proxy.url, "--allow-loss", "tags")).toMatchObject({ code: 0 });
      expect(await restored()).toEqual(intact(["plain", "tagged"]));
    });

    test("metadata that does not fit stays owed, and the content is copied", async () => {
      await createSource([]);
      await fs.put(`${bucket}/a`, "a", { attributes: { long: "x".repeat(3000) } });
      for (const _ of [1, 2]) expect(await catchUp()).toMatchObject({ code: 9, failed: ["a"] });
      expect(await restored()).toEqual(intact(["a"]));
      expect(await catchUp("--allow-loss", "metadata")).toMatchObject({ code: 0, state: "in sync" });
    });
  });
}

describeWith("rclone@serve")("rclone serve s3", () => {
  beforeAll(async () => {
    store = await startOtherStore("rclone@serve");
  });
  afterAll(async () => store[Symbol.asyncDispose]());

  test("a file with tags keeps its content, even if that looks like an answer about tags", async () => {
    const files = { text: "text", xml: "<Tagging><TagSet></TagSet></Tagging>" };
    await createSource([]);
    for (const [path, content] of Object.entries(files))
      await fs.put(`${bucket}/${path}`, content, { attributes: { "s3:tags": "a=b" } });
    expect(await catchUp("--verify")).toMatchObject({ code: 9, failed: ["text", "xml"] });
    expect(await catchUp("--verify", "--allow-loss", "tags")).toMatchObject({ code: 0 });
    expect(await restored()).toEqual(files);
  });
});
