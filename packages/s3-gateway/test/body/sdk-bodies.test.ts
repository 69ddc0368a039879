/** Bodies that the SDK sends over a real connection, and their content once the framing is removed. */
import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, it } from "@jest/globals";
import { type ChecksumAlgorithm, PutObjectCommand, type PutObjectCommandInput, S3Client } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { systemClock } from "@quorumfs/platform";
import { authenticate } from "../../src/auth/authenticate.js";
import { type BodyDigests, openBody } from "../../src/body/request-body.js";
import { requestHeadOf } from "../../src/http/request-head.js";
import { exampleKey, keysOf, sdkCredentials } from "../auth/example-key.js";
import { type LocalServer, startLocalServer } from "../auth/local-server.js";

const clock = systemClock();
const credentials = keysOf(exampleKey);
let server: LocalServer;
let client: S3Client;
let seen: { readonly payload: string; readonly content: Buffer; readonly digests: BodyDigests } | undefined;

beforeAll(async () => {
  server = await startLocalServer((request, response) => {
    const read = async (): Promise<void> => {
      const head = requestHeadOf(request);
      const authentication = authenticate(head, { credentials, nowMs: clock.wallMs(), domains: [] });
      const body = openBody(request, head, authentication, { clock });
      const fragments: Uint8Array[] = [];
      if (head.path.endsWith("/whole")) fragments.push(await body.readAll(1 << 20));
      else await body.writeTo((fragment) => void fragments.push(Buffer.from(fragment)));
      seen = { payload: authentication.payload.kind, content: Buffer.concat(fragments), digests: body.check() };
    };
    seen = undefined;
    read().then(
      () => response.end(),
      (error: Error) =>
        response.writeHead(400).end(`<Error><Code>${error.name}</Code><Message>${error.stack}</Message></Error>`),
    );
  });
  client = new S3Client({
    endpoint: server.endpoint,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: sdkCredentials,
    maxAttempts: 1,
  });
});
afterAll(async () => {
  client.destroy();
  await server.close();
});

const put = (input: Partial<PutObjectCommandInput>) =>
  client.send(new PutObjectCommand({ Bucket: "b", Key: "pieces", Body: "hello", ...input }));

describe("SDK bodies", () => {
  it.each(
    // The algorithms that the SDK can compute.
    (["CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"] as const).flatMap(
      (algorithm) =>
        [
          [algorithm, "pieces"],
          [algorithm, "whole"],
        ] as const,
    ),
  )("%s, read as %s", async (ChecksumAlgorithm: ChecksumAlgorithm, Key) => {
    await put({ ChecksumAlgorithm, Key });
    expect(seen).toMatchObject({ payload: "sha256", digests: { checksum: { algorithm: ChecksumAlgorithm } } });
    const { digests } = seen ?? {};
    expect(digests).toMatchObject({ md5: "5d41402abc4b2a76b9719d911017c592", size: 5 });

    const Body = Readable.from([Buffer.from("he"), Buffer.from("llo")]);
    await put({ ChecksumAlgorithm, Key, Body, ContentLength: 5 });
    expect(seen?.payload).toBe("chunked");
    expect(seen?.content.toString()).toBe("hello");
    expect(seen?.digests).toEqual(digests);
  });

  it("decodes a large stream", async () => {
    const fragment = Buffer.from("0123456789abcdef".repeat(4096));
    const Body = Readable.from(Array.from({ length: 100 }, () => fragment));
    await put({ Body, ContentLength: 100 * fragment.length });
    expect(seen?.content.equals(Buffer.concat(Array.from({ length: 100 }, () => fragment)))).toBe(true);
  });

  it("accepts an empty body", async () => {
    for (const Key of ["pieces", "whole"]) {
      await put({ Body: "", Key, ContentLength: 0 });
      expect(seen).toMatchObject({ digests: { size: 0, md5: "d41d8cd98f00b204e9800998ecf8427e" } });
    }
  });

  it("ignores the empty-body checksum in a presigned PUT's URL", async () => {
    const url = await getSignedUrl(client, new PutObjectCommand({ Bucket: "b", Key: "pieces" }));
    expect((await fetch(url, { method: "PUT", body: "hello" })).status).toBe(200);
    expect(seen?.content.toString()).toBe("hello");
    const ChecksumCRC32 = "NhCmhg==";
    const checked = await getSignedUrl(client, new PutObjectCommand({ Bucket: "b", Key: "pieces", ChecksumCRC32 }));
    expect((await fetch(checked, { method: "PUT", body: "hello" })).status).toBe(200);
    expect((await fetch(checked, { method: "PUT", body: "other" })).status).toBe(400);
  });
});
