import { expect } from "@jest/globals";
import * as fc from "fast-check";
import { anyEdit, codeOf, edited, fuzz, position } from "@quorumfs/test-support/fuzz";
import { parseXml } from "../../src/http/xml-request.js";
import { S3Error } from "../../src/s3-error.js";

const sample = Buffer.from(
  '<?xml version="1.0"?><!-- two keys --><s3:Delete xmlns:s3="s3"><Quiet/>' +
    "<Object><Key>a&amp;&#x1f600;&#233;</Key></Object><Object><Key><![CDATA[<b>]]></Key></Object></s3:Delete>",
);

/** Random bytes hardly ever form these. */
const markup = fc
  .constantFrom("<", ">", "<a>", "</a>", "</>", "<!--", "-->", "<?", "<![CDATA[", "]]>", "&#x110000;", "&#9999999;")
  .map((text) => [...Buffer.from(text)]);
const insertion = fc.record({ at: position, removed: fc.constant(0), added: markup });

fuzz("any body is refused as malformed, or has keys that are no longer than itself", {
  input: fc.array(fc.oneof(anyEdit, insertion), { maxLength: 3 }).map((edits) => edited(sample, edits)),
  runs: 3000,
  outcomes: ["parsed", "MalformedXML"],
  run(body) {
    try {
      const objects = parseXml(body, "Delete").all("Object");
      expect(objects.map((object) => object.text("Key")).join("").length).toBeLessThan(body.length);
      return "parsed";
    } catch (thrown) {
      return codeOf(thrown, S3Error);
    }
  },
});
