import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "@jest/globals";
import { playScript } from "./script.js";

// UPDATE_GOLDEN=1 rewrites the files with the protocol's current output; `git diff` then shows what has changed.
const update = process.env["UPDATE_GOLDEN"] === "1";
const folder = new URL(".", import.meta.url);

describe("golden traces", () => {
  test.each(readdirSync(folder).filter((name) => name.endsWith(".txt")))(
    "the protocol behaves as recorded in %s",
    (name) => {
      const file = new URL(name, folder);
      const script = readFileSync(file, "utf8");
      const actual = playScript(script);
      if (update) writeFileSync(file, actual);
      else expect(actual).toBe(script);
    },
  );
});
