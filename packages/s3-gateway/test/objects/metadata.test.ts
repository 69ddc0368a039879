import { describe, expect, test } from "@jest/globals";
import { attributesOfHeaders, headersOfAttributes } from "../../src/objects/metadata.js";

/** How Node.js presents a header that a client sent in UTF-8. */
const sent = (text: string) => Buffer.from(text).toString("latin1");

describe("metadata", () => {
  test("comes back as it was sent", () => {
    const headers = {
      "content-type": "text/plain",
      "cache-control": "no-cache",
      "content-disposition": sent('attachment; filename="é.pdf"'),
      "x-amz-meta-owner": "=?UTF-8?B?Wm/Dqw==?=",
      "x-amz-meta-content-type": "not the type",
      "x-amz-meta-__proto__": "a",
      "x-amz-meta-empty": "",
    };
    const attributes = attributesOfHeaders(headers);
    expect(attributes["owner"]).toBe("Zoë");
    expect(attributes["content-type"]).toBe("text/plain");
    const { "Content-Type": type, ...others } = headersOfAttributes({ attributes });
    expect({ "content-type": type, ...others }).toEqual(headers);
  });

  test.each([
    [sent("José"), "José"],
    ["=?UTF-8?B?Sm9zw6k=?=", "José"],
    ["=?utf-8?q?Jos=C3=A9_M?=", "José M"],
    ["=?ISO-8859-1?Q?Jos=E9?=", "José"],
    ["=?UTF-8?B?Sm9z?= =?UTF-8?B?w6k=?=", "José"],
    ["by =?UTF-8?B?Sm9zw6k=?= today", "by José today"],
    ["=?UTF-8?B?IGEKYg==?=", " a\nb"],
  ])("%s is stored as text, and comes back as an encoded word", (value, owner) => {
    const attributes = attributesOfHeaders({ "x-amz-meta-owner": value });
    expect(attributes).toEqual({ owner });
    const encoded = `=?UTF-8?B?${Buffer.from(owner).toString("base64")}?=`;
    expect(headersOfAttributes({ attributes })["x-amz-meta-owner"]).toBe(encoded);
  });

  test.each(["=?UTF-8?B?/w==?=", "=?UTF-8?B?*?=", "=?UTF-8?B??=", "=?unknown?Q?a?=", 'a="=?UTF-8?B?w6k=?="'])(
    "%s is not a valid encoded word and stays unchanged",
    (value) => {
      const attributes = attributesOfHeaders({ "x-amz-meta-a": value });
      expect([attributes["a"], headersOfAttributes({ attributes })["x-amz-meta-a"]]).toEqual([value, value]);
    },
  );

  test("decodes RFC 2047 words in a standard header, unless the result is not a valid header value", () => {
    const headers = { "content-disposition": "=?UTF-8?Q?inline;_filename=3D=C3=A9?=", expires: "=?UTF-8?Q?a=0Ab?=" };
    expect(attributesOfHeaders(headers)).toEqual({ ...headers, "content-disposition": "inline; filename=é" });
  });

  test("does not store aws-chunked as the object's encoding", () => {
    const encoding = (text: string) => attributesOfHeaders({ "content-encoding": text })["content-encoding"];
    expect(["aws-chunked", "aws-chunked,gzip", "gzip, aws-chunked", "gzip"].map(encoding)).toEqual([
      undefined,
      ...["gzip", "gzip", "gzip"],
    ]);
  });

  test("cannot overwrite the gateway's own attributes", () => {
    // A header name cannot contain a colon, but names from a presigned URL or a form can.
    expect(attributesOfHeaders({ "x-amz-meta-s3:content": "x" })).not.toHaveProperty("s3:content");
  });

  test("that cannot be sent as a header is left out, and counted in x-amz-missing-meta", () => {
    const attributes = { "a b": "x", "a:b": "x", expires: "x\r\nSet-Cookie: a", fine: "x", "s3:tags": "a=b" };
    expect(headersOfAttributes({ attributes })).toEqual({
      "Content-Type": "binary/octet-stream",
      "x-amz-meta-fine": "x",
      "x-amz-missing-meta": 3,
    });
  });

  test("is limited to 2 KiB", () => {
    const of = (length: number) => () => attributesOfHeaders({ "x-amz-meta-a": "x".repeat(length) });
    expect(of(2047)).not.toThrow();
    const encoded = `=?UTF-8?B?${Buffer.from("é".repeat(1023)).toString("base64")}?=`;
    expect(() => attributesOfHeaders({ "x-amz-meta-a": encoded })).not.toThrow();
    expect(of(2048)).toThrow(expect.objectContaining({ code: "MetadataTooLarge" }));
  });
});
