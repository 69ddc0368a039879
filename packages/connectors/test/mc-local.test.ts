import { appendFile, mkdtempDisposable, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { readLocal } from "../src/mc/adapters/local.js";

test("mc reads a file that grows meanwhile, and fails on one that shrinks", async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), "quorumfs-mc-"));
  const path = join(directory.path, "a");
  await writeFile(path, "first line\n");
  await readLocal(path).writeTo(() => appendFile(path, "second line\n"));
  await expect(readLocal(path).writeTo(() => truncate(path, 1))).rejects.toMatchObject({ code: "precondition_failed" });
});
