import { expect, it } from "@jest/globals";
import { fingerprintOf, headersOf, originOf } from "../../src/replicate/s3-headers.js";

const fileWith = (attributes: Record<string, string>) => ({ size: 0, etag: "e", version: 1, attributes });
const text = { "content-disposition": 'attachment; filename="é \\"1\\".pdf"; size=3', Owner: "ü", note: "a  b" };

it("maps attributes to S3 headers, and names those that do not fit", async () => {
  const file = fileWith({ "content-type": "text/plain", "s3:tags": "a=b", "a b": "", long: "é".repeat(1024) });
  expect(await headersOf("a", file, async () => true)).toMatchObject({
    headers: { "content-type": "text/plain", "x-amz-tagging": "a=b" },
    dropped: ["a b", "long"],
  });
});

it("escapes tags that are stored unescaped, and names those that no header can carry", async () => {
  const withTags = (tags: string) => headersOf("a", fileWith({ "s3:tags": tags }), async () => true);
  expect((await withTags("a=é")).headers["x-amz-tagging"]).toBe("a=%C3%A9");
  expect((await withTags(`a=${"值".repeat(2000)}`)).dropped).toEqual(["s3:tags"]);
});

it("sends text unencoded to a store that preserves it, unless HTTP would alter it", async () => {
  const { headers } = await headersOf("a", fileWith({ ...text, lines: "a\nb", padded: " a" }), async () => true);
  expect(headers).toMatchObject({
    "content-disposition": text["content-disposition"],
    "x-amz-meta-owner": "ü",
    "x-amz-meta-note": "a  b",
    "x-amz-meta-lines": "=?UTF-8?B?YQpi?=",
    "x-amz-meta-padded": "=?UTF-8?B?IGE=?=",
  });
});

it("encodes metadata by RFC 2047 and file names by RFC 6266 for a store that does not preserve them", async () => {
  expect(await headersOf("a", fileWith({ ...text, "content-language": "é" }), async () => false)).toMatchObject({
    headers: {
      "content-disposition": "attachment; filename*=UTF-8''%C3%A9%20%221%22.pdf; size=3",
      "x-amz-meta-owner": "=?UTF-8?B?w7w=?=",
      "x-amz-meta-note": "=?UTF-8?B?YSAgYg==?=",
    },
    dropped: ["content-language"],
  });
});

it("recognizes a copy that was written by release 0.1.0", () => {
  const object = { key: "a", size: 0, etag: "", header: () => "e 4f53cda18c2baa0c" };
  expect(originOf(object, "a")).toEqual({ fingerprint: fingerprintOf(fileWith({})), isOfOtherPath: false });
});
