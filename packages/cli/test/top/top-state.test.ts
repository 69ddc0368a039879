import { describe, expect, it } from "@jest/globals";
import { afterKey, initialViewState, noData, type ViewState } from "../../src/top/top-state.js";

describe("keys", () => {
  const around = { data: noData, columns: 3, rows: 10, page: 4 };
  const press = (viewState: ViewState, ...keys: string[]): ViewState | "quit" => {
    let now = viewState;
    for (const key of keys) {
      const next = afterKey(key, now, around);
      if (next === "quit") return next;
      now = next;
    }
    return now;
  };

  it.each(["q", "ctrl-c", "ctrl-d"])("%s quits, even with the help open", (key) => {
    expect(press(initialViewState, key)).toBe("quit");
    expect(press(initialViewState, "?", key)).toBe("quit");
  });

  it.each([
    [["b"], { view: "buckets" }],
    [["tab", "tab", "tab"], { view: "events" }],
    [["tab", "tab", "tab", "tab"], { view: "nodes" }],
    [["s", "s"], { sortings: { ...initialViewState.sortings, nodes: { column: 2, isReversed: false } } }],
    [["S"], { sortings: { ...initialViewState.sortings, nodes: { column: 2, isReversed: false } } }],
    [["r"], { sortings: { ...initialViewState.sortings, nodes: { column: 0, isReversed: true } } }],
    [["p"], { snapshot: noData }],
    [["space", "space"], { snapshot: undefined }],
    [["down", "down", "up"], { scroll: 1 }],
    [["pagedown", "pagedown"], { scroll: 6 }],
    [["end", "pageup"], { scroll: 2 }],
    [["end", "home", "up"], { scroll: 0 }],
    [["down", "f"], { view: "files", scroll: 0 }],
    [["?"], { isHelp: true }],
    [["?", "x"], { isHelp: false }],
    [["x"], initialViewState],
  ] as const)("after pressing %j, the view state has %j", (keys, expected) => {
    expect(press(initialViewState, ...keys)).toMatchObject(expected);
  });
});
