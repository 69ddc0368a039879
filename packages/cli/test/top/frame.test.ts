import { describe, expect, it } from "@jest/globals";
import { paintWith } from "../../src/output/paint.js";
import { frameOf } from "../../src/top/frame.js";
import { initialViewState, noData, type ViewState } from "../../src/top/top-state.js";
import { dataOf } from "../fakes/top-data.js";
import stringWidth from "string-width";

const plain = paintWith(false);

const coloured = paintWith(true);

// Control characters that a terminal would interpret.
const acted = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f]/u;

const choose = (viewState: Partial<ViewState>): ViewState => ({ ...initialViewState, ...viewState });

describe("frame", () => {
  const sizes = [
    { columns: 80, rows: 24 },
    { columns: 200, rows: 60 },
    { columns: 20, rows: 5 },
    { columns: 1, rows: 1 },
  ];
  const views = ["nodes", "buckets", "files", "events"] as const;

  it.each(sizes.flatMap((size) => views.map((view) => ({ ...size, view }))))(
    "$view at $columns×$rows fits the screen and has no control characters",
    async ({ columns, rows, view }) => {
      for (const viewState of [choose({ view }), choose({ view, isHelp: true }), choose({ view, scroll: 1000 })]) {
        const { lines } = frameOf(await dataOf(), viewState, { columns, rows, paint: plain, nowMs: 0 });
        expect(lines.length).toBeLessThanOrEqual(rows);
        for (const line of lines) {
          expect(stringWidth(line)).toBeLessThanOrEqual(columns);
          expect(line).not.toMatch(acted);
          expect(line).not.toContain("\u202e");
        }
      }
    },
  );

  it("shows node states, rates, percentiles and recent events at 80×24", async () => {
    const { lines, table, page } = frameOf(await dataOf(), initialViewState, {
      columns: 80,
      rows: 24,
      paint: plain,
      nowMs: 0,
    });
    expect(lines).toHaveLength(24);
    expect(lines[0]).toMatch(/^cluster c {2}ready {2}N = 3 {2}layout 1 +2026-11-20 16:43:36Z$/);
    expect(lines[1]).toMatch(
      /^105 ops\/s {2}p50 0\.\d+ ms {2}p99 0\.\d+ ms {2}errors 3\.0\/s {2}refused 7\.0\/s {2}▃▆█$/,
    );
    expect(lines[2]).toBe("get 93/s  put 12/s  read 8.8 KiB/s  written -");
    expect(lines[4]).toMatch(/^NODE▾ {2}STATE {2}OPS\/S {2}ERR\/S/);
    expect(lines[5]).toMatch(/^ {4}1 {2}up {8}93 {4}3\.0/);
    expect(lines[7]).toMatch(/^ {4}3 {2}down {7}0 {6}0/);
    expect(lines[9]).toBe("LATEST EVENTS");
    expect(lines[15]).toMatch(/^00:00:30Z {2}node.suspected {7}node 3 {3}event 30 of/);
    expect(lines[23]).toBe("n nodes  b buckets  f files  e events  s sort  r order  p pause  ? help  q quit");
    expect(table.rows).toBe(3);
    expect(page).toBeGreaterThanOrEqual(3);
  });

  it("colours add nothing to the width", async () => {
    const { lines } = frameOf(await dataOf(), initialViewState, { columns: 80, rows: 24, paint: coloured, nowMs: 0 });
    expect(lines.some((line) => line.includes("\u001b[31m"))).toBe(true);
    for (const line of lines) expect(stringWidth(line)).toBeLessThanOrEqual(80);
  });

  it("sorts by another column, reverses the order, and scrolls", async () => {
    const data = await dataOf();
    const size = { columns: 80, rows: 24, paint: plain, nowMs: 0 };
    const byRate = { ...initialViewState.sortings, nodes: { column: 2, isReversed: false } };
    const idsOf = (viewState: ViewState) =>
      frameOf(data, viewState, size)
        .lines.slice(5, 8)
        .map((line) => line.trim().split(/ +/)[0]);
    expect(idsOf(choose({ sortings: byRate }))).toEqual(["1", "2", "3"]);
    expect(idsOf(choose({ sortings: { ...byRate, nodes: { column: 2, isReversed: true } } }))).toEqual(["3", "2", "1"]);
    const scrolled = frameOf(data, choose({ view: "events", scroll: 20 }), size).lines;
    expect(scrolled.find((line) => line.includes("event 1 of"))).toBeDefined();
    expect(scrolled.find((line) => line.includes("event 30 of"))).toBeUndefined();
  });

  it("shows the snapshot while paused, and how long the SuperNode has been silent", async () => {
    const data = await dataOf();
    const size = { columns: 80, rows: 24, paint: plain, nowMs: 12_000 };
    expect(frameOf(noData, choose({ snapshot: data }), size).lines[0]).toContain("paused at 2026-11-20 16:43:36Z");
    expect(frameOf(data, initialViewState, size).lines[3]).toBe(
      "the SuperNode has not answered for 12 s: these figures are out of date",
    );
    expect(frameOf(noData, initialViewState, size).lines[0]).toContain("waiting for the SuperNode");
  });
});
