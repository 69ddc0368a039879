import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import type {
  About,
  ApiError,
  BucketList,
  BucketView,
  BulkReport,
  ClusterView,
  EventPage,
  Explanation,
  FilePage,
  FileStat,
  LayoutView,
  StoredFile,
} from "../../src/api/index.js";

let cluster: Cluster;
let url: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, console: true });
  url = cluster.consoleUrl ?? "";
});

afterAll(() => cluster.close());

const put = (path: string, body: string | Uint8Array, headers: Record<string, string> = {}) =>
  ask(url, `/api/files/content?bucket=files&path=${encodeURIComponent(path)}`, { method: "PUT", body, headers });

const content = (path: string, headers: Record<string, string> = {}) =>
  ask(url, `/api/files/content?bucket=files&path=${encodeURIComponent(path)}`, { headers });

describe("api: the cluster", () => {
  test("GET /api/about names the server, and says that no token is needed", async () => {
    const { status, json } = await ask(url, "/api/about");
    expect(status).toBe(200);
    const about = json as About;
    expect(about).toMatchObject({ tokenNeeded: false, authorised: true });
    expect(about.clusterId).toMatch(/^[0-9a-f]{32}$/);
  });

  test("GET /api/cluster lists all nodes and reports ready", async () => {
    const { json } = await ask(url, "/api/cluster");
    const view = json as ClusterView;
    expect(view).toMatchObject({ connected: true, ready: true, replicas: 3, layout: 1 });
    expect(view.nodes.map(({ id, state, role }) => ({ id, state, role }))).toEqual(
      [1, 2, 3].map((id) => ({ id, state: "up", role: "active" })),
    );
    expect(view.conditions[0]?.text).toMatch(/^Ready/);
  });

  test("GET /api/layout shows every partition on three nodes, and each node's share", async () => {
    const { json } = await ask(url, "/api/layout");
    const view = json as LayoutView;
    expect(view.partitions).toHaveLength(1024);
    for (const { nodes, joining } of view.partitions) {
      expect([...nodes].sort()).toEqual([1, 2, 3]);
      expect(joining).toEqual([]);
    }
    expect(view.shares.map(({ partitions }) => partitions)).toEqual([1024, 1024, 1024]);
    expect(view.shares.reduce((sum, { preferred }) => sum + preferred, 0)).toBe(1024);
  });

  test("the layout is compressed for clients that accept it", async () => {
    const { headers, json } = await ask(url, "/api/layout", { headers: { "Accept-Encoding": "gzip, br" } });
    expect(headers["content-encoding"]).toBe("gzip");
    expect((json as LayoutView).partitions).toHaveLength(1024);
    expect(Number(headers["content-length"])).toBeLessThan(10_000);
  });

  test("events come newest first, in pages, filtered by kind and by node", async () => {
    const all = (await ask(url, "/api/events")).json as EventPage;
    expect(all.events.map(({ kind }) => kind)).toContain("cluster.formed");
    const ids = all.events.map(({ id }) => id);
    expect(ids).toEqual([...ids].sort((a, b) => b - a));
    const joined = (await ask(url, "/api/events?kinds=node.joined&node=2")).json as EventPage;
    expect(joined.events.map(({ kind, node }) => ({ kind, node }))).toEqual([{ kind: "node.joined", node: 2 }]);
    const page = (await ask(url, `/api/events?limit=1&before=${ids[0]}`)).json as EventPage;
    expect(page.events.map(({ id }) => id)).toEqual([ids[1]]);
    expect(page.more).toBe(true);
  });
});

describe("api: buckets", () => {
  test("creates a bucket, lists it with the meaning of its quorums, and deletes it", async () => {
    const made = await askJson(url, "/api/buckets", "POST", { name: "strict", readQuorum: 1, writeQuorum: 3 });
    expect(made.status).toBe(201);
    expect(made.json).toMatchObject({ name: "strict", readQuorum: 1, writeQuorum: 3, durability: "fsync" });
    expect((made.json as BucketView).meaning).toMatchObject({ readsTolerate: 2, writesTolerate: 0 });
    const { replicas, buckets, choices } = (await ask(url, "/api/buckets")).json as BucketList;
    expect(replicas).toBe(3);
    expect(buckets.map(({ name }) => name)).toEqual(["files", "strict"]);
    expect(choices.filter(({ isDefault }) => isDefault)).toHaveLength(1);
    expect((await ask(url, "/api/buckets/summaries?buckets=strict,gone")).json).toMatchObject([{ name: "strict" }]);
    expect((await ask(url, "/api/buckets?bucket=strict", { method: "DELETE" })).status).toBe(204);
  });

  test.each([
    ["R + W not above N", { name: "weak", readQuorum: 1, writeQuorum: 1 }, 400],
    ["no name", {}, 400],
    ["an invalid name", { name: "../etc" }, 400],
    ["an unknown field", { name: "abc", quorum: 2 }, 400],
    ["an R that is not a number", { name: "abc", readQuorum: "2" }, 400],
    ["an unknown durability", { name: "abc", durability: "tape" }, 400],
    ["a body that is not an object", [], 400],
    ["a bucket that exists", { name: "files" }, 412],
  ])("rejects %s", async (_what, body, status) => {
    const answer = await askJson(url, "/api/buckets", "POST", body);
    expect(answer.status).toBe(status);
    expect((answer.json as ApiError).message).not.toBe("");
  });

  test("rejects a body that is invalid JSON, too long, or of another type", async () => {
    const post = (type: string, body: string) =>
      ask(url, "/api/buckets", { method: "POST", headers: { "Content-Type": type }, body });
    expect((await post("application/json", "{")).status).toBe(400);
    expect((await post("application/json", `"${"x".repeat(100_000)}"`)).status).toBe(413);
    expect((await post("text/plain", "{}")).status).toBe(415);
  });
});

describe("api: files", () => {
  test("stores, stats, lists, reads, explains and deletes a file", async () => {
    const stored = await put("docs/a.txt", "hello");
    expect(stored.status).toBe(200);
    const { file, vote } = stored.json as StoredFile;
    expect(file).toMatchObject({ path: "docs/a.txt", size: 5 });
    expect(vote.acknowledged.length).toBeGreaterThanOrEqual(2);
    const stat = (await ask(url, "/api/files/stat?bucket=files&path=docs/a.txt")).json as FileStat;
    expect(stat.file).toEqual(file);
    const top = (await ask(url, "/api/files?bucket=files")).json as FilePage;
    expect(top.entries).toContainEqual({ kind: "directory", path: "docs/" });
    const below = (await ask(url, "/api/files?bucket=files&prefix=docs/")).json as FilePage;
    expect(below.entries).toEqual([{ kind: "file", ...file }]);
    const read = await content("docs/a.txt");
    expect(read.text).toBe("hello");
    expect(read.headers).toMatchObject({
      "content-type": "application/octet-stream",
      "content-disposition": `attachment; filename="a.txt"; filename*=UTF-8''a.txt`,
      "content-security-policy": "sandbox; default-src 'none'",
      "x-content-type-options": "nosniff",
      "cache-control": "no-store",
      etag: `"${file.version}"`,
    });
    const explained = (await ask(url, "/api/files/explain?bucket=files&path=docs/a.txt")).json as Explanation;
    expect(explained).toMatchObject({ verdict: "found", replicas: 3, readQuorum: 2, writeQuorum: 2, joint: false });
    expect(explained.version).toMatchObject({ version: file.version, size: 5, etag: file.etag, deleted: false });
    expect(explained.votes.map(({ node }) => node).sort()).toEqual([1, 2, 3]);
    expect(explained.reasons.length).toBeGreaterThan(0);
    const gone = await ask(url, "/api/files/content?bucket=files&path=docs/a.txt", { method: "DELETE" });
    expect(gone.status).toBe(200);
    expect((await content("docs/a.txt")).status).toBe(404);
    const absent = (await ask(url, "/api/files/explain?bucket=files&path=docs/a.txt")).json as Explanation;
    expect(absent.verdict).toBe("absent");
  });

  test.each([
    ["index.html", "application/octet-stream", "text/html"],
    ["table.CSV", "application/vnd.ms-excel", "text/csv"],
    ["scene.glb", "model/gltf-binary", "model/gltf-binary"],
    ["unknown", "application/octet-stream", undefined],
    ["odd", "no type", undefined],
  ])("the upload %s, sent as %s, gets the type %s", async (name, sent, type) => {
    await put(`typed/${name}`, "x", { "Content-Type": sent });
    const { file } = await (await cluster.client()).stat(`files/typed/${name}`);
    expect(file.attributes["content-type"]).toBe(type);
  });

  test.each([
    ["a.pdf", "binary/octet-stream", "application/pdf"],
    ["a.mp4", "application/octet-stream", "video/mp4"],
    ["sound", "Audio/MPEG; rate=1", "audio/mpeg"],
    ["a.html", "text/html", null],
    ["a.svg", "image/svg+xml", null],
    ["video", "video/x+xml", null],
  ])("the preview of %s, stored as %s, has the type %s", async (name, stored, previewType) => {
    await (await cluster.client()).put(`files/shown/${name}`, "<html>", { attributes: { "content-type": stored } });
    const query = `?bucket=files&path=shown/${name}`;
    expect((await ask(url, `/api/files/stat${query}`)).json).toMatchObject({ previewType });
    const { status, headers } = await ask(url, `/api/files/preview${query}`, { headers: { Range: "bytes=1-" } });
    const isPdf = previewType === "application/pdf";
    expect(status).toBe(206);
    expect(headers).toMatchObject({
      "content-type": previewType ?? "application/octet-stream",
      "x-content-type-options": "nosniff",
      "content-disposition": expect.stringMatching(isPdf ? /^inline;/ : /^attachment;/),
      "content-security-policy": expect.stringMatching(isPdf ? /^default-src 'none';/ : /^sandbox;/),
    });
  });

  test("lists all versions in pages, and deletes them for good unless their file has changed", async () => {
    const client = await cluster.client();
    await client.buckets.create("kept", { versioning: "enabled" });
    for (const path of ["a", "a", "a", "b"]) await client.put(`kept/${path}`, path);
    await client.delete("kept/b");
    const entries = [];
    for (let position = ""; ;) {
      const page = (await ask(url, `/api/files?bucket=kept&past=versions&limit=2${position}`)).json as FilePage;
      entries.push(...page.entries);
      if (page.nextAfter === null) break;
      position = `&after=${page.nextAfter}&afterVersion=${entries.at(-1).stored.sequence}`;
    }
    expect(entries.map(({ path, stored }) => path + (stored.isDeleteMarker ? "-" : "")).join()).toBe("a,a,a,b-,b");
    const purge = async (versions, currentVersion: number) => {
      const files = versions.map(({ path, stored: { versionId } }) => ({ path, versionId, currentVersion }));
      const { failures } = (await askJson(url, "/api/files/purge", "POST", { bucket: "kept", files }))
        .json as BulkReport;
      return failures.map(({ code }) => code);
    };
    const [newest, middle, oldest, marker, deleted] = entries;
    expect(await purge([oldest], middle.version)).toEqual(["precondition_failed"]);
    expect(await purge([oldest], 0)).toEqual(["precondition_failed"]);
    expect((await ask(url, "/api/buckets?bucket=kept", { method: "DELETE" })).status).toBe(412);
    expect([...(await purge([oldest, middle], newest.version)), ...(await purge([deleted], 0))]).toEqual([]);
    expect([...(await purge([newest], newest.version)), ...(await purge([marker], 0))]).toEqual([]);
    expect((await ask(url, "/api/buckets?bucket=kept", { method: "DELETE" })).status).toBe(204);
  });

  test("the pages of a listing together contain every file", async () => {
    for (let index = 0; index < 7; index += 1) await put(`pages/${index}`, String(index));
    const seen: string[] = [];
    let after: string | null = "";
    for (let pages = 0; after !== null && pages < 10; pages += 1) {
      const query: string = `bucket=files&prefix=pages/&limit=3&after=${encodeURIComponent(after)}`;
      const page = (await ask(url, `/api/files?${query}`)).json as FilePage;
      expect(page.entries.length).toBeLessThanOrEqual(3);
      seen.push(...page.entries.map(({ path }) => path));
      after = page.nextAfter;
    }
    expect(seen).toEqual([0, 1, 2, 3, 4, 5, 6].map((index) => `pages/${index}`));
  });

  test.each([
    ["markup", '<img src=x onerror="alert(1)">.html'],
    ["quotes, backslashes and percent signs", `a"b'c\\d%2e%2e;filename=x`],
    ["other scripts and emoji", "пример/例/🙂 file.txt"],
    ["the maximum length", "x".repeat(1024)],
    ["names of built-in JavaScript properties", "__proto__/constructor"],
    ["a line break", "a\r\nSet-Cookie: x=y"],
    ["segments ..", "../../etc/passwd"],
    ["a slash at its end", "a//"],
  ])("round-trips a path with %s", async (_what, path) => {
    expect((await put(path, "x")).status).toBe(200);
    const read = await content(path);
    expect({ status: read.status, text: read.text }).toEqual({ status: 200, text: "x" });
    expect(read.headers["set-cookie"]).toBeUndefined();
    const disposition = String(read.headers["content-disposition"]);
    expect(disposition).toMatch(/^attachment; filename="[\w.\- ]*"; filename\*=UTF-8''[\w.\-!~%]*$/);
    const name = path.slice(path.lastIndexOf("/") + 1);
    expect(decodeURIComponent(disposition.slice(disposition.indexOf("''") + 2))).toBe(name);
    const page = (await ask(url, "/api/files?bucket=files&delimiter=")).json as FilePage;
    expect(page.entries.map((entry) => entry.path)).toContain(path);
  });

  test.each([
    ["a NUL", "a\u0000b"],
    ["a name that is too long", "x".repeat(1025)],
    ["no path", ""],
  ])("rejects a path with %s", async (_what, path) => {
    const answer = await put(path, "x");
    expect(answer.status).toBe(400);
    expect(answer.json).toMatchObject({ code: "invalid_argument" });
    expect(answer.headers["set-cookie"]).toBeUndefined();
  });

  test("answers 404 for a missing bucket", async () => {
    expect((await ask(url, "/api/files?bucket=nowhere")).status).toBe(404);
    expect((await ask(url, "/api/files/content?bucket=nowhere&path=a")).status).toBe(404);
  });
});

describe("api: conditions", () => {
  test("If-None-Match: * creates a file, but does not overwrite it", async () => {
    expect((await put("once", "1", { "If-None-Match": "*" })).status).toBe(201);
    const again = await put("once", "2", { "If-None-Match": "*" });
    expect(again.status).toBe(412);
    expect((again.json as ApiError).details.currentVersion).toBeGreaterThan(0);
    expect((await content("once")).text).toBe("1");
  });

  test("If-Match overwrites or deletes only that version", async () => {
    const first = (await put("matched", "1")).json as StoredFile;
    const tag = `"${first.file.version}"`;
    const second = await put("matched", "2", { "If-Match": tag });
    expect(second.status).toBe(200);
    const late = await put("matched", "3", { "If-Match": tag });
    expect({ status: late.status, code: (late.json as ApiError).code }).toEqual({
      status: 412,
      code: "precondition_failed",
    });
    const path = "/api/files/content?bucket=files&path=matched";
    expect((await ask(url, path, { method: "DELETE", headers: { "If-Match": tag } })).status).toBe(412);
    const newest = second.headers.etag ?? "";
    expect((await ask(url, path, { method: "DELETE", headers: { "If-Match": newest } })).status).toBe(200);
  });

  test("rejects a large conditional upload before its content is sent", async () => {
    await put("large", "small");
    const answer = await put("large", new Uint8Array(8 * 2 ** 20), { "If-None-Match": "*" });
    expect(answer.status).toBe(412);
    expect((await content("large")).text).toBe("small");
  });

  test.each([
    [{ "If-Match": "W/x" }, 400],
    [{ "If-None-Match": '"1"' }, 400],
    [{ "If-None-Match": "*", "If-Match": '"1"' }, 400],
  ])("rejects %j", async (headers, status) => {
    expect((await put("never", "x", headers)).status).toBe(status);
    expect((await content("never")).status).toBe(404);
  });
});

describe("api: ranges", () => {
  beforeAll(async () => {
    await put("digits", "0123456789");
  });

  test.each([
    ["bytes=2-4", 206, "234", "bytes 2-4/10"],
    ["bytes=7-", 206, "789", "bytes 7-9/10"],
    ["bytes=-3", 206, "789", "bytes 7-9/10"],
    ["bytes=8-99", 206, "89", "bytes 8-9/10"],
    ["bytes=0-0,2-2", 200, "0123456789", undefined],
    ["lines=1-2", 200, "0123456789", undefined],
  ])("answers Range: %s with %i", async (range, status, text, contentRange) => {
    const answer = await content("digits", { Range: range });
    expect({ status: answer.status, text: answer.text }).toEqual({ status, text });
    expect(answer.headers["content-range"]).toBe(contentRange);
  });

  test("answers 416 for a range past the end", async () => {
    expect((await content("digits", { Range: "bytes=10-" })).status).toBe(416);
  });

  test("sends the whole file if If-Range names an older version", async () => {
    const { headers } = await content("digits");
    const newest = headers.etag ?? "";
    expect((await content("digits", { Range: "bytes=0-0", "If-Range": newest })).text).toBe("0");
    expect((await content("digits", { Range: "bytes=0-0", "If-Range": '"0"' })).text).toBe("0123456789");
  });

  test("sends only the headers for HEAD", async () => {
    const answer = await ask(url, "/api/files/content?bucket=files&path=digits", { method: "HEAD" });
    expect({ status: answer.status, text: answer.text }).toEqual({ status: 200, text: "" });
    expect(answer.headers["content-length"]).toBe("10");
  });
});

describe("api: invalid requests", () => {
  test("rejects an unknown path, a wrong method and bad parameters", async () => {
    expect((await ask(url, "/api/nothing")).status).toBe(404);
    expect((await ask(url, "/api/constructor")).status).toBe(404);
    const wrong = await ask(url, "/api/cluster", { method: "DELETE" });
    expect({ status: wrong.status, code: (wrong.json as ApiError).code }).toEqual({
      status: 405,
      code: "invalid_argument",
    });
    expect((await ask(url, "/api/files")).status).toBe(400);
    expect((await ask(url, "/api/files?bucket=files&limit=0")).status).toBe(400);
    expect((await ask(url, "/api/files?bucket=files&limit=1e9")).status).toBe(400);
    expect((await ask(url, "/api/events?severity=awful")).status).toBe(400);
  });
});
