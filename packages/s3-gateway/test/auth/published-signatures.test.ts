/**
 * The examples of AWS: https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html and its
 * neighbours.
 */
import { createHash } from "node:crypto";
import { describe, expect, it } from "@jest/globals";
import { authenticate } from "../../src/auth/authenticate.js";
import { exampleKey, keysOf } from "./example-key.js";
import { headOf } from "./head.js";

const credentials = keysOf(exampleKey);
const empty = createHash("sha256").digest("hex");
const host = "examplebucket.s3.amazonaws.com";

function authorization(signedHeaders: string, signature: string): string {
  return (
    "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request," +
    `SignedHeaders=${signedHeaders},Signature=${signature}`
  );
}

describe("published signatures", () => {
  const nowMs = Date.UTC(2013, 4, 24, 0, 1);

  it.each([
    [
      "GET /test.txt",
      { Range: "bytes=0-9" },
      "host;range;x-amz-content-sha256;x-amz-date",
      "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
    ],
    [
      "PUT /test$file.text",
      {
        Date: "Fri, 24 May 2013 00:00:00 GMT",
        "x-amz-storage-class": "REDUCED_REDUNDANCY",
        "x-amz-content-sha256": "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072",
      },
      "date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class",
      "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd",
    ],
    [
      "GET /?lifecycle",
      {},
      "host;x-amz-content-sha256;x-amz-date",
      "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543",
    ],
    [
      "GET /?max-keys=2&prefix=J",
      {},
      "host;x-amz-content-sha256;x-amz-date",
      "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7",
    ],
  ])("verifies SigV4: %s", (request, headers, signedHeaders, signature) => {
    const head = headOf(request, {
      Host: host,
      "x-amz-date": "20130524T000000Z",
      "x-amz-content-sha256": empty,
      ...headers,
      Authorization: authorization(signedHeaders, signature),
    });
    expect(authenticate(head, { credentials, nowMs, domains: [] })).toMatchObject({
      identity: { name: "example", accessKey: exampleKey.accessKey, rules: exampleKey.rules },
      isPresigned: false,
    });
  });

  it("verifies a presigned SigV4 URL", () => {
    const head = headOf(
      "GET /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2F" +
        "aws4_request&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host" +
        "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404",
      { Host: host },
    );
    expect(authenticate(head, { credentials, nowMs, domains: [] })).toMatchObject({
      identity: { name: "example" },
      isPresigned: true,
      payload: { kind: "unsigned" },
    });
  });

  it("verifies a chunked SigV4 body", () => {
    const head = headOf("PUT /examplebucket/chunkObject.txt", {
      Host: "s3.amazonaws.com",
      "x-amz-date": "20130524T000000Z",
      "x-amz-storage-class": "REDUCED_REDUNDANCY",
      Authorization: authorization(
        "content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class",
        "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
      ),
      "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
      "Content-Encoding": "aws-chunked",
      "x-amz-decoded-content-length": "66560",
      "Content-Length": "66824",
    });
    const { payload } = authenticate(head, { credentials, nowMs, domains: [] });
    if (payload.kind !== "chunked") throw new Error(payload.kind);
    const sign = (bytes: number): string | undefined =>
      payload.signer?.signChunk(createHash("sha256").update("a".repeat(bytes)).digest("hex"));
    expect([sign(65_536), sign(1024), sign(0)]).toEqual([
      "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
      "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
      "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
    ]);
  });

  it("verifies a chunked SigV4 body with a trailer", () => {
    const head = headOf("PUT /examplebucket/chunkObject.txt", {
      Host: "s3.amazonaws.com",
      "x-amz-date": "20130524T000000Z",
      "x-amz-storage-class": "REDUCED_REDUNDANCY",
      Authorization: authorization(
        "content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer",
        "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
      ),
      "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
      "Content-Encoding": "aws-chunked",
      "x-amz-decoded-content-length": "66560",
      "x-amz-trailer": "x-amz-checksum-crc32c",
    });
    const { payload } = authenticate(head, { credentials, nowMs, domains: [] });
    if (payload.kind !== "chunked") throw new Error(payload.kind);
    const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
    expect([
      payload.signer?.signChunk(sha256("a".repeat(65_536))),
      payload.signer?.signChunk(sha256("a".repeat(1024))),
      payload.signer?.signChunk(sha256("")),
      payload.signer?.signTrailer(sha256("x-amz-checksum-crc32c:sOO8/Q==\n")),
    ]).toEqual([
      "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
      "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
      "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
      "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435",
    ]);
  });

  it("verifies SigV2: GET /photos/puppy.jpg", () => {
    const head = headOf("GET /photos/puppy.jpg", {
      Host: "awsexamplebucket1.us-west-1.s3.amazonaws.com",
      Date: "Tue, 27 Mar 2007 19:36:42 +0000",
      Authorization: "AWS AKIAIOSFODNN7EXAMPLE:qgk2+6Sv9/oM7G3qLEjTH1a1l1g=",
    });
    const options = { credentials, nowMs: Date.UTC(2007, 2, 27, 19, 37), domains: [] };
    expect(authenticate(head, { ...options, hostBucket: "awsexamplebucket1" }).identity.name).toBe("example");
    expect(() => authenticate(head, options)).toThrow("signature");
  });
});
