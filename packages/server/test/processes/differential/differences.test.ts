import { readFile } from "node:fs/promises";
import { expect, test } from "@jest/globals";
import { clone } from "@quorumfs/test-support";
import { differences } from "./differences.js";

test("the manual shows exactly the differences that can affect users", async () => {
  const page = await readFile(`${clone}docs/reference/MINIO-COMPATIBILITY.md`, "utf8");
  const section = page.split(/^## /m).find((text) => text.startsWith("Known differences")) ?? "";
  const rows = section.split("\n").filter((line) => line.startsWith("|"));
  const shown = rows.slice(2).map((row) => row.split(/\s*\|\s*/).slice(1, -1));
  expect(shown).toEqual(differences.filter(({ isHarmless }) => !isHarmless).map(({ what, why }) => [what, why]));
});
