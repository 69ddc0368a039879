/**
 * The stores of clusters of earlier releases, opened by today's servers: TLS, keys, three SuperNodes, encryption, an
 * audit log, a change feed and an open S3 upload. `make-secure-store.ts` says what is in them.
 */
import { createHash } from "node:crypto";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import type { Login } from "@quorumfs/client";
import { buildOnce, localPorts } from "@quorumfs/test-support";
import { s3Requests } from "../0.9.0/s3-requests.js";
import { secureCommands } from "../0.9.0/store-commands.js";
import { compatDirectory, patienceMs } from "./clone.js";
import { outcomesOf } from "./command-line.js";
import { answerTo, metricsAt } from "./console.js";
import { makeSecureStore, someSettings } from "./make-secure-store.js";
import { readExpected, told, unpackStore } from "./old-store.js";
import { lostSince, recording } from "./recorded.js";
import { recordedPorts } from "./redirect-ports.cjs";
import { askS3, elementIn, shapeOfS3 } from "./s3.js";
import { SecureCluster } from "./secure-cluster.js";
import { allOf, changesSince, checkStore, checkVersions, hashOfContent } from "./store-checks.js";
import { until } from "./until.js";

jest.setTimeout(patienceMs);

const folders = ["1d06c879", "0.2.0/secure", "0.3.0/secure"];
if (folders.includes(`${recording}/secure`) && !existsSync(join(compatDirectory, recording, "secure/store.tar.gz"))) {
  buildOnce();
  await makeSecureStore(`${recording}/secure`);
}

let basePort: number;

beforeAll(async () => {
  buildOnce();
  basePort = await localPorts(recordedPorts);
});

describe.each(folders)("the store in %s", (release) => {
  const old = readExpected(release);
  const directory = unpackStore(release);
  let cluster: SecureCluster;

  beforeAll(async () => {
    cluster = new SecureCluster(directory, { basePort, isHosted: true });
    await cluster.start();
  });

  afterAll(async () => {
    await cluster.close();
    rmSync(directory, { recursive: true });
  });

  checkStore(old, () => cluster.client);

  test("the feed continues from an old cursor", async () => {
    const { cursor, changes } = old.feed;
    expect(await changesSince(cluster.client, cursor)).toEqual(changes);
    const { name, version } = (await cluster.client.put("files/new", "new")).file;
    expect(await changesSince(cluster.client, cursor)).toEqual({ ...changes, [name]: `put ${version}` });
  });

  test("the audit log has its entries, continues, and is intact", async () => {
    const entries = told(await allOf(cluster.client.audit.entries()));
    expect(entries.slice(0, old.audit.length)).toMatchObject(old.audit);
    expect(entries).toContainEqual(expect.objectContaining({ operation: "put", path: "new" }));
    expect(await cluster.client.audit.verify()).toMatchObject(old.nodes.map(({ id }) => ({ node: id, findings: [] })));
  });

  test("keys and certificates allow what they allowed, and no more", async () => {
    const { reader, certificate, refused, listed } = old.keys;
    const outcomeOf = async (proof: Partial<Login>, name: string) => {
      try {
        await using client = await cluster.connect({ ...cluster.login, key: undefined, ...proof });
        await client.get(name);
        return "read";
      } catch (error) {
        return error.code;
      }
    };
    expect(told(await cluster.client.keys.list())).toMatchObject(listed);
    for (const proof of [{ key: reader }, { certificate }]) {
      expect(await outcomeOf(proof, "files/report")).toBe("read");
      expect(await outcomeOf(proof, "files/notes.txt")).toBe("permission_denied");
    }
    expect(await askS3(cluster, ["GET /files/report"], reader)).toMatchObject({ status: 200, body: "report" });
    for (const key of Object.values(refused)) {
      expect(await outcomeOf({ key }, "files/report")).toBe("permission_denied");
      expect(await askS3(cluster, ["GET /files/report"], key)).toMatchObject({ status: 403 });
    }
  });

  test("an S3 object has its ETag, type, metadata and tags", async () => {
    const headers = { etag: old.objectEtag, "content-type": "text/html", "x-amz-meta-author": "Ada" };
    expect(await askS3(cluster, ["GET /files/page.html"])).toMatchObject({ headers, body: "<p>Hello</p>" });
    expect(elementIn((await askS3(cluster, ["GET /files/page.html?tagging"])).body, "Value")).toBe("page");
  });

  test("the open S3 upload is listed, and can be completed", async () => {
    const { id, lastPart, lastPartEtag } = old.upload;
    expect(elementIn((await askS3(cluster, ["GET /files?uploads"])).body, "UploadId")).toBe(id);
    const firstPart = "x".repeat(5 * 1024 * 1024);
    const { headers } = await askS3(cluster, [`PUT /files/open?partNumber=1&uploadId=${id}`, {}, firstPart]);
    const parts = [headers.etag, lastPartEtag].map(
      (etag, index) => `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`,
    );
    const list = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
    expect(elementIn((await askS3(cluster, [`POST /files/open?uploadId=${id}`, {}, list])).body, "Key")).toBe("open");
    const hash = createHash("sha256").update(firstPart).update(lastPart).digest("hex");
    expect(await hashOfContent(cluster.client, "files/open")).toBe(hash);
    expect((await askS3(cluster, ["HEAD /files/open"])).headers["x-amz-meta-author"]).toBe("Grace");
  });

  checkVersions(old, () => cluster.client);

  // Each of these compares with the records of the last release, whichever store it runs on.
  if (release === folders[0]) {
    test("S3 requests and the console's login are answered as they were", async () => {
      const login = ["POST /api/login", {}, old.keys.reader] as const;
      const now = {};
      // On a busy machine, the SuperNodes may be choosing another leader just now.
      await until("the console reaches the cluster", async () => {
        now[login[0]] = await answerTo(login, (await cluster.leader()).consoleUrl);
        return now[login[0]].status !== "503";
      });
      let uploadId = "";
      for (const request of s3Requests) {
        const [route, ...rest] = request;
        const answer = await askS3(cluster, [route.replace("UPLOAD", uploadId), ...rest]);
        uploadId = elementIn(answer.body, "UploadId") ?? uploadId;
        now[JSON.stringify(request)] = shapeOfS3(answer);
      }
      expect(lostSince("secure-routes.json", now)).toEqual([]);
    });

    test("the metrics of the gateway and of a DataNode that encrypts are served, with their types", async () => {
      const datanode = Object.entries(await metricsAt(cluster.metricsUrl("datanode")));
      const now = {
        s3: await metricsAt(cluster.metricsUrl("s3")),
        datanode: Object.fromEntries(datanode.filter(([name]) => /encrypt|certificate|audit/.test(name))),
      };
      expect(lostSince("secure-metrics.json", now)).toEqual([]);
    });

    test("the commands for TLS end as they did, and their JSON has the fields that it had", async () => {
      writeFileSync(join(directory, "secret.txt"), old.keys.reader.secretKey);
      const now = await outcomesOf(secureCommands, {
        directory,
        environment: { QUORUMFS_ENDPOINT: cluster.endpoints[0] },
      });
      expect(lostSince("secure-commands.json", now)).toEqual([]);
    });
  }

  test("a bucket has the settings that it had, and takes new ones from a key with all rights", async () => {
    expect((await cluster.client.buckets.settings("with.dots")).settings).toEqual(old.settings ?? {});
    const key = await cluster.client.keys.create("creator", { allow: ["admin:with.dots", "read:files"] });
    await using creator = await cluster.connect({ ...cluster.login, key });
    const denied = { code: "permission_denied" };
    await expect(creator.buckets.setSettings("with.dots", someSettings("with.dots"))).rejects.toMatchObject(denied);
    await cluster.client.buckets.setSettings("files", { tags: { a: "b" } });
    await expect(creator.buckets.settings("files")).rejects.toMatchObject(denied);
    await expect(creator.buckets.setSettings("files", { tags: null })).rejects.toMatchObject(denied);
    await cluster.client.keys.delete("creator");
    await cluster.client.buckets.setSettings("with.dots", someSettings("with.dots"));
    await until("the policy allows a key that has no rule for the bucket", async () => {
      return (await askS3(cluster, ["GET /with.dots/missed"], old.keys.reader)).status === 200;
    });
  });

  test("server-side encryption is accepted, because all DataNodes encrypt", async () => {
    const headers = { "x-amz-server-side-encryption": "AES256" };
    expect(await askS3(cluster, ["PUT /files/encrypted", headers, "a"])).toMatchObject({ status: 200, headers });
    expect(await askS3(cluster, ["HEAD /files/encrypted"])).toMatchObject({ headers });
  });

  test("another SuperNode takes over, with the same keys and settings", async () => {
    await (await cluster.leader()).server.stop();
    await until("another one leads", async () => (await cluster.client.keys.list()).length === old.keys.listed.length);
    expect(await cluster.client.buckets.create("after-takeover")).toMatchObject({ name: "after-takeover" });
    expect((await cluster.client.buckets.settings("with.dots")).settings).toEqual(someSettings("with.dots"));
  });
});
