import { expect, test } from "@jest/globals";
import { parse } from "yaml";
import { printableLines } from "../../src/output/wording.js";
import { yamlText } from "../../src/output/yaml-text.js";

test("any text reads back as it was, as a name or as a value, and needs no escape for a terminal", () => {
  const odd = [
    ..."\u200c\u00ad\u202e\ufeff\u0085\u007f\u2028\uffff\u00a0\t\r\n\0\\\"' #:",
    "\x1b[31m",
    "\\u200c",
    "😀",
    "on",
  ];
  const texts = odd.flatMap((a) => odd.flatMap((b) => [a + b, `می${a}خواهم ${"long ".repeat(30)}${b}`]));
  for (const text of texts) {
    const value = { tags: { [text]: text }, last: [text] };
    const yaml = yamlText(value);
    expect(parse(`${yaml}\n`)).toEqual(value);
    expect(printableLines(yaml)).toBe(yaml);
  }
});
