/** Verifies the SDK's signatures over a real connection. */
import { afterAll, beforeAll, describe, expect, it } from "@jest/globals";
import {
  CopyObjectCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { authenticate } from "../../src/auth/authenticate.js";
import { requestHeadOf } from "../../src/http/request-head.js";
import { exampleKey, keysOf, sdkCredentials } from "./example-key.js";
import { type LocalServer, startLocalServer } from "./local-server.js";

const credentials = keysOf(exampleKey);
const isExample = { identity: { name: "example" } };
let seen: unknown;
let server: LocalServer;
let client: S3Client;

beforeAll(async () => {
  server = await startLocalServer((request, response) => {
    try {
      seen = authenticate(requestHeadOf(request), { credentials, nowMs: Date.now(), domains: [] });
    } catch (thrown) {
      seen = thrown;
    }
    request.resume().on("end", () => response.end());
  });
  const { endpoint } = server;
  client = new S3Client({ endpoint, region: "mars-1", forcePathStyle: true, credentials: sdkCredentials });
});
afterAll(async () => {
  client.destroy();
  await server.close();
});

describe("SDK signatures", () => {
  it.each(["a.txt", "a b/ü~/(1)'*!.txt", "a//b/../c/./d/", "+%2F%&=?#$,;:@ ", "\u{1F600}"])(
    "verifies a PUT of the key %j",
    async (Key) => {
      await client.send(new PutObjectCommand({ Bucket: "b", Key, Body: "hello", Metadata: { a: "1  2, 3" } }));
      expect(seen).toMatchObject({ ...isExample, isPresigned: false, payload: { kind: "sha256" } });
    },
  );

  it("verifies non-ASCII parameters and metadata", async () => {
    const Prefix = "a b+ü/*";
    await client.send(new ListObjectsV2Command({ Bucket: "b", Prefix, Delimiter: "/", ContinuationToken: "a/+==" }));
    expect(seen).toMatchObject(isExample);
    await client.send(new DeleteObjectsCommand({ Bucket: "b", Delete: { Objects: [{ Key: "x" }] } }));
    expect(seen).toMatchObject(isExample);
    await client.send(new PutObjectCommand({ Bucket: "b", Key: "k", Body: "hello", Metadata: { a: "ü" } }));
    expect(seen).toMatchObject({ ...isExample, headers: { "x-amz-meta-a": "Ã¼" } });
  });

  it("takes a presigned PUT's headers from the URL, except the empty-body checksum", async () => {
    const command = new PutObjectCommand({ Bucket: "b", Key: "k k", Metadata: { a: "ü" } });
    const url = await getSignedUrl(client, command, { expiresIn: 60 });
    expect(url).toContain("x-amz-checksum-crc32=AAAAAA%3D%3D");
    await fetch(url, { method: "PUT", body: "hello" });
    expect(seen).toMatchObject({ ...isExample, isPresigned: true, payload: { kind: "unsigned" } });
    expect(seen).toMatchObject({ headers: { "x-amz-meta-a": "Ã¼" } });
    expect(seen).not.toHaveProperty("headers.x-amz-checksum-crc32");

    await fetch(url, { method: "PUT", body: "hello", headers: { "x-amz-copy-source": "b/secret" } });
    expect(seen).toMatchObject({ code: "AccessDenied", elements: { HeadersNotSigned: "x-amz-copy-source" } });
    await fetch(url);
    expect(seen).toMatchObject({ code: "SignatureDoesNotMatch" });
  });

  it("verifies a presigned GET", async () => {
    const command = new GetObjectCommand({ Bucket: "b", Key: "k", ResponseContentType: "text/plain; charset=utf-8" });
    await fetch(await getSignedUrl(client, command));
    expect(seen).toMatchObject({ ...isExample, isPresigned: true });
  });

  it("rejects a wrong secret", async () => {
    const { accessKeyId } = sdkCredentials;
    const thief = new S3Client({
      endpoint: server.endpoint,
      region: "mars-1",
      forcePathStyle: true,
      credentials: { accessKeyId, secretAccessKey: "another secret" },
    });
    await thief.send(new CopyObjectCommand({ Bucket: "b", Key: "k", CopySource: "b/x" })).catch(() => undefined);
    expect(seen).toMatchObject({ code: "SignatureDoesNotMatch" });
    thief.destroy();
  });
});
