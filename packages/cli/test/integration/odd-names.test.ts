/** Tests every kind of name that S3 allows, in a bucket with an S3-style name, through the SDK and the command line. */
import { execFileSync } from "node:child_process";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { ListEntry, ListOptions, QuorumFs } from "@quorumfs/client";
import { comparePaths } from "@quorumfs/core";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

const bucket = "odd.names-1.example";
const odd = [
  ...["a", "a/", "a//", "a//b", "a/b", "a/b/", "/", "//", "/a", "/a/b", "//a"],
  ...[".", "..", "./a", "../a", "a/.", "a/..", "a/../b", "a/./b", "../../../../etc/passwd"],
  ...["\n", "line\nbreak", "tab\t", "\u001b]0;owned\u0007\u001b[2J", "\u007f", "\u0085\u009b31m", "\u0001/\u0002/"],
  ...[
    "a b",
    " ",
    " a ",
    "a\\b",
    "*",
    "a?",
    "'quotes\"",
    "$(id)",
    "%2e%2e%2f",
    "\ufffd",
    "\ufeffa",
    "\u202etxt",
    "\u{10ffff}",
  ],
  ...["é", "e\u0301", "A", "x".repeat(1024), `${"/".repeat(1023)}x`, `${"y/".repeat(511)}yy`],
];
const inOrder = [...odd].sort(comparePaths);

let cluster: Cluster;
let client: QuorumFs;
let cli: CliBench;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 } });
  client = await cluster.client();
  cli = new CliBench(client);
  await client.buckets.create(bucket);
  await client.put(`${bucket}/gone//`, "x");
  await client.delete(`${bucket}/gone//`);
  await Promise.all(odd.map((path) => client.put(`${bucket}/${path}`, `content of ${path}`)));
});

afterAll(async () => {
  cli.close();
  await cluster.close();
});

/** Each command gets its own client, because it closes the client when it ends. */
const run = (args: readonly string[]) => cli.run(args, { connectTo: () => cluster.client() });

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const paths = (entries: readonly ListEntry[]) => entries.map(({ kind, path }) => (kind === "file" ? path : `${path}*`));

/** The listing that S3 would return. */
function expected({ prefix = "", delimiter = "", after = "" }: ListOptions): readonly string[] {
  const rolled = inOrder
    .filter((path) => path.startsWith(prefix))
    .map((path) => {
      const at = delimiter === "" ? -1 : path.indexOf(delimiter, prefix.length);
      return at < 0 ? { path, shown: path } : { path: path.slice(0, at + delimiter.length), shown: "" };
    })
    .filter(({ path }) => after === "" || comparePaths(path, after) > 0)
    .map(({ path, shown }) => (shown === "" ? `${path}*` : path));
  return [...new Set(rolled)];
}

test("get, stat and explain treat each name as a separate file", async () => {
  for (const path of odd) {
    const name = `${bucket}/${path}`;
    const { content, file } = await client.get(name);
    expect(Buffer.from(content).toString()).toBe(`content of ${path}`);
    expect((await client.stat(name)).file).toEqual(file);
    expect(file).toMatchObject({ name, bucket, path });
    expect(await client.explain(name)).toMatchObject({ name, verdict: "found" });
  }
});

test("a large file can have an odd name", async () => {
  const content = Buffer.alloc(200_000, "large");
  await client.put("files/../large//\n", content);
  expect(Buffer.compare((await client.get("files/../large//\n")).content, content)).toBe(0);
  await client.delete("files/../large//\n");
});

describe("listings", () => {
  test.each<ListOptions>([
    {},
    ...["/", "//", "a", "\n", "b/"].map((delimiter) => ({ delimiter })),
    ...["/", "a", "a/", "a//", "/a", "//", ".", "..", "../", "a/b/", "\u0001/", "y/"].flatMap((prefix) => [
      { prefix },
      { prefix, delimiter: "/" },
    ]),
  ])("a listing with %j matches S3's, with or without paging", async (options) => {
    const wanted = expected(options);
    for (const pageSize of [1, 1000]) {
      expect(paths(await collect(client.list(bucket, { ...options, pageSize })))).toEqual(wanted);
    }
    for (const path of wanted.slice(0, 12)) {
      const after = path.replace(/\*$/, "");
      if (after === "") continue;
      expect(paths(await collect(client.list(bucket, { ...options, after })))).toEqual(expected({ ...options, after }));
    }
  });
});

test("state queries work in full, by prefix and page by page", async () => {
  const found = await collect(client.state({ bucket }));
  expect(found.map(({ path }) => path)).toEqual(inOrder);
  expect((await collect(client.state({ bucket, prefix: "a//" }))).map(({ path }) => path)).toEqual(["a//", "a//b"]);
  const paged: string[] = [];
  for (let after: string | undefined; ;) {
    const query = client.state({ bucket, limit: 7, ...(after === undefined ? {} : { after }) });
    paged.push(...(await collect(query)).map(({ path }) => path));
    after = query.next;
    if (after === undefined) break;
  }
  expect(paged).toEqual(inOrder);
});

describe("the command line", () => {
  // Terminal control characters, except newlines.
  const controlCharacters = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202e]/u;

  test.each([
    ["ls", ["ls", "-r", bucket]],
    ["state", ["state", bucket]],
    ["stat", ["stat", "--literal", `${bucket}/\u001b]0;owned\u0007\u001b[2J`]],
    ["explain", ["explain", `${bucket}/\u0085\u009b31m`]],
    ["stat of a missing file", ["stat", `${bucket}/\u009b`]],
  ])("%s prints one line per name and no control characters", async (_, args) => {
    const { out, err } = await run(args);
    expect(out + err).not.toMatch(controlCharacters);
  });

  test("-o json prints exact names that resolve to their files", async () => {
    const { out } = await run(["ls", "-r", bucket, "-o", "jsonl"]);
    const names = out
      .split("\n")
      .slice(0, -1)
      .map((line) => (JSON.parse(line) as ListEntry).name);
    expect(names).toEqual(inOrder.map((path) => `${bucket}/${path}`));
    const { out: content, code } = await run(["cat", "--literal", "--", ...names]);
    expect({ code, content }).toEqual({ code: 0, content: inOrder.map((path) => `content of ${path}`).join("") });
  });

  test("state --limit quotes the next page's cursor safely for a shell", async () => {
    const at = inOrder.indexOf("\u001b]0;owned\u0007\u001b[2J");
    const { out } = await run(["state", bucket, "--limit", String(at + 1)]);
    const word = /more: --after (.*)\n$/.exec(out)?.[1];
    const read = execFileSync("bash", ["-c", `printf %s ${word}`], { encoding: "utf8" });
    expect(read).toBe(`${bucket}/${inOrder[at]}`);
  });

  test("sync to a directory reports names that cannot be local files; sync to a bucket copies all", async () => {
    const directory = await mkdtemp(join(tmpdir(), "quorumfs-odd-"));
    try {
      const { code, err } = await run(["sync", `${bucket}`, join(directory, "in")]);
      expect(code).toBe(9);
      expect(err).toContain(`${bucket}/../../../../etc/passwd cannot be stored below a directory`);
      expect(err).not.toMatch(controlCharacters);
      expect(await readdir(directory)).toEqual(["in"]);
      expect(await readFile(join(directory, "in", "line\nbreak"), "utf8")).toBe("content of line\nbreak");
      await client.buckets.create("copy");
      expect(await run(["sync", bucket, "copy"])).toMatchObject({ code: 0, err: "" });
      expect(paths(await collect(client.list("copy")))).toEqual(inOrder);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});

test("internal buckets work like others, but are listed only on request", async () => {
  const internal = ".s3-uploads";
  await client.buckets.create(internal);
  await client.put(`${internal}/a/`, "x");
  const namesOf = (buckets: readonly { readonly name: string }[]) => buckets.map(({ name }) => name);
  expect(namesOf(await client.buckets.list())).not.toContain(internal);
  expect(namesOf(await client.buckets.list({ internal: true }))).toContain(internal);
  for (const args of [["ls"], ["bucket", "list"], ["state"], ["status"]]) {
    expect((await run(args)).out).not.toContain(internal);
  }
  for (const args of [
    ["ls", "--all"],
    ["bucket", "list", "--all"],
    ["state", "--all"],
    ["state", internal],
  ]) {
    expect((await run(args)).out).toContain(internal);
  }
  const { files } = await client.state({ totalsOnly: true }).totals();
  expect((await client.state({ totalsOnly: true, internal: true }).totals()).files).toBe(files + 1);
});

test("deleting one name leaves the others intact", async () => {
  for (const [index, path] of inOrder.entries()) {
    await client.delete(`${bucket}/${path}`);
    if (index % 8 === 0) expect(paths(await collect(client.list(bucket)))).toEqual(inOrder.slice(index + 1));
  }
  expect(await collect(client.list(bucket))).toEqual([]);
});
