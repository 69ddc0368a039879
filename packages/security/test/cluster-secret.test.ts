import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { ClusterSecret } from "../src/credentials/cluster-secret.js";

const directory = mkdtempSync(join(tmpdir(), "quorumfs-"));
afterAll(() => rmSync(directory, { recursive: true }));

const text = "s".repeat(32);

test.each([
  ["UTF-16 with a line end is decoded", Buffer.from(`\uFEFF${text}\r\n`, "utf16le"), text],
  ["bytes that only look like UTF-16 keep their meaning", Buffer.from(`a\0${text}`), `a\0${text}`],
])("in a secret's file, %s", (_, bytes, secret) => {
  writeFileSync(join(directory, "secret"), bytes);
  expect(ClusterSecret.read(join(directory, "secret")).key).toEqual(new ClusterSecret(secret, "").key);
});
