import { randomBytes } from "node:crypto";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { keyVersionOf, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { openKeyService } from "../src/index.js";

const directory = mkdtempSync(join(tmpdir(), "quorumfs-keys-"));
afterAll(() => rmSync(directory, { recursive: true }));

const file = join(directory, "keys");
const clock = new VirtualClock();
const first = `main:${"01".repeat(32)}`;
const use = { keyName: "main", context: "a" };
const dataKey = Buffer.alloc(32, 7);

function open(text: string | Buffer, mode = 0o600) {
  writeFileSync(file, text);
  chmodSync(file, mode);
  return openKeyService({ kind: "local", keys: { file } }, { clock, random: systemRandom(), log: silentLog });
}

test("a stored data key unwraps, but not with another context or a flipped bit", async () => {
  const keys = await open(first);
  const stored =
    "local:6757468e5ebe:GagHq55rEhRZHOYyUVUxcRBsBoLUV4JLfkroV+doKx3P6QSBO1pEaYxyGzyWmeoLTPJamrVD3UF9t8hkE134bcka3O3jD6P4";
  expect(await keys.unwrap(stored, use)).toEqual(dataKey);
  await expect(keys.unwrap(stored, { ...use, context: "b" })).rejects.toMatchObject({ code: "corrupt" });
  const [kind, version, base64] = stored.split(":");
  for (const at of Buffer.from(base64, "base64").keys()) {
    const bytes = Buffer.from(base64, "base64");
    bytes[at] ^= 1;
    await expect(keys.unwrap(`${kind}:${version}:${bytes.toString("base64")}`, use)).rejects.toMatchObject({
      code: "corrupt",
    });
  }
});

test("a changed file takes effect within a second, unless it is not valid", async () => {
  const keys = await open(first);
  const before = await keys.wrap(dataKey, use);
  for (const text of [`# newest first\r\nmain:${randomBytes(32).toString("base64")}\r\n${first}\n`, "main:"]) {
    writeFileSync(file, text);
    await clock.advance(1000);
    expect(keyVersionOf(await keys.wrap(dataKey, use))).not.toBe(keyVersionOf(before));
    expect(await keys.unwrap(before, use)).toEqual(dataKey);
  }
});

test.each(["utf8", "utf16le"] as const)(
  "a file in %s may have a byte-order mark, blanks and empty lines",
  async (encoding) => {
    const keys = await open(Buffer.from(`\uFEFF${first} \r\n\r\n`, encoding));
    expect(await keys.currentVersion("main")).toBe("6757468e5ebe");
  },
);

test("a file is refused if it is empty, malformed or readable by others, and its content is not shown", async () => {
  await expect(open("")).rejects.toThrow("no line with NAME:KEY");
  await expect(open(`${first}\nother:hidden`)).rejects.toThrow(/^line 2 of (?!.*hidden)/);
  await expect(open(first, 0o644)).rejects.toThrow("chmod 600");
});
