import { describe, expect, test } from "@jest/globals";
import { parseXml } from "../../src/http/xml-request.js";

const parse = (text: string) => parseXml(Buffer.from(text), "Delete");
const malformed = expect.objectContaining({ code: "MalformedXML" });

describe("the XML of a request", () => {
  test("namespaces, declarations, comments and attributes do not matter", () => {
    const text =
      '\ufeff<?xml version="1.0"?>\n<!-- <Key> --><s3:Delete xmlns:s3="http://s3.amazonaws.com/doc/2006-03-01/">\n' +
      "<Object ><Key>a<!-- b -->c</Key ><VersionId/></Object>\n</s3:Delete>\n";
    const object = parse(text).first("Object");
    expect(object?.text("Key")).toBe("ac");
    expect(object?.text("VersionId")).toBe("");
    expect(object?.text("ETag")).toBeUndefined();
  });

  test("treats built-in JavaScript property names as ordinary names", () => {
    const root = parse("<Delete><__proto__>x</__proto__></Delete>");
    expect(root.text("__proto__")).toBe("x");
    expect(root.text("toString")).toBeUndefined();
  });

  test.each([
    ["another root", "<Other/>"],
    ["an unclosed root", "<Delete><Object></Delete>"],
    ["a root that is closed twice", "<Delete></Delete></Delete>"],
    ["text after the root", "<Delete></Delete>more"],
    ["an open tag", "<Delete"],
    ["an open comment", "<Delete><!-- </Delete>"],
    ["custom entities", '<!DOCTYPE d [<!ENTITY a "aaaa">]><Delete>&a;</Delete>'],
    ["elements nested too deeply", `<Delete>${"<a>".repeat(20)}${"</a>".repeat(20)}</Delete>`],
    ["more elements than any request needs", `<Delete>${"<a/>".repeat(200_000)}</Delete>`],
    ["a huge value", `<Delete><Key>${"&#1;".repeat(20_000)}</Key></Delete>`],
    ["a huge value in pieces", `<Delete><Key>${`<![CDATA[${"a".repeat(1000)}]]><a/>`.repeat(100)}</Key></Delete>`],
    ["a huge name", `<Delete><${"a".repeat(1000)}/></Delete>`],
  ])("rejects %s", (_, text) => {
    expect(() => parse(text)).toThrow(malformed);
  });

  test("rejects Windows-1252, in which a name would stand for another", () => {
    const body = Buffer.from("<Delete><Object><Key>Verträge</Key></Object></Delete>", "latin1");
    expect(() => parseXml(body, "Delete")).toThrow(/not valid UTF-8/);
  });

  test("accepts ten thousand indented parts with a checksum each", () => {
    const part = "\n        <Part><PartNumber>1</PartNumber><ETag>e</ETag><ChecksumCRC32>c</ChecksumCRC32></Part>";
    expect(parse(`<Delete>${part.repeat(10_000)}</Delete>`).all("Part")).toHaveLength(10_000);
  });
});
