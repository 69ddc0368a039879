import { describe, expect, it } from "@jest/globals";
import { parseXml } from "../../src/http/xml-request.js";

const keyIn = (text: string) => parseXml(Buffer.from(`<Delete><Object><Key>${text}</Key></Object></Delete>`), "Delete");

describe("references in the XML of a request", () => {
  it.each([
    ["&#34;of Go&#34; &#x26; &apos;others&apos;", "\"of Go\" & 'others'"],
    ["a&#10;b&#xD;&#x1;c&#x1F600;", "a\nb\r\u0001c😀"],
    ["&amp;#34; &amp;amp;", "&#34; &amp;"],
    ["&#x110000; &copy;", "&#x110000; &copy;"],
    ["<![CDATA[a&amp;b]]>", "a&amp;b"],
    [" kept ", " kept "],
  ])("%j is read as %j", (written, read) => {
    expect(keyIn(written).first("Object")?.text("Key")).toBe(read);
  });

  it("decodes references in a thousand keys", () => {
    const keys = "<Object><Key>&amp;&#38;&#x26;</Key></Object>".repeat(1000);
    const objects = parseXml(Buffer.from(`<Delete>${keys}</Delete>`), "Delete").all("Object");
    expect(objects.filter((object) => object.text("Key") === "&&&")).toHaveLength(1000);
  });
});
