import { describe, expect, it } from "@jest/globals";
import { columnLines, cut, fitToWidth } from "../../src/output/columns.js";
import { paintWith } from "../../src/output/paint.js";
import { cutPainted } from "../../src/top/frame.js";

const plain = paintWith(false);

const coloured = paintWith(true);

describe("columns", () => {
  it("truncates by display width, at grapheme boundaries", () => {
    expect(cut("数据库", 5)).toBe("数据…");
    expect(cut("e\u0301e\u0301e\u0301", 2)).toBe("e\u0301…");
    expect(cut("abc", 3)).toBe("abc");
    expect(cut("abc", 0)).toBe("");
    expect(fitToWidth("数", 4, "right")).toBe("  数");
    expect(cutPainted(`${coloured("red", "abcdef")}g`, 3)).toBe("\u001b[31mabc\u001b[0m");
  });

  it("drops optional columns from the right, then truncates the last column", () => {
    const columns = [
      { title: "A", text: () => "aaaa" },
      { title: "B", text: () => "bbbb", isOptional: true },
      { title: "C", text: () => "cccc", isOptional: true },
      { title: "D", text: () => "dddd" },
    ];
    const row = (width: number) => columnLines({ columns, rows: [0], width, paint: plain })[1];
    expect(row(22)).toBe("aaaa  bbbb  cccc  dddd");
    expect(row(21)).toBe("aaaa  bbbb  dddd");
    expect(row(10)).toBe("aaaa  dddd");
    expect(row(8)).toBe("aaaa  d…");
  });
});
