import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { readKey } from "../src/adapters/key-source.js";

const key = Buffer.from(Array.from({ length: 32 }, (_, index) => (index * 89 + 200) % 256));
const [hex, base64] = [key.toString("hex"), key.toString("base64")];

let directory: string;
beforeAll(async () => void (directory = await mkdtemp(join(tmpdir(), "quorumfs-"))));
afterAll(() => rm(directory, { recursive: true }));

async function fileWith(content: string | Uint8Array, { mode = 0o600, name = "key" } = {}): Promise<string> {
  const path = join(directory, name);
  await rm(path, { force: true });
  await writeFile(path, content);
  await chmod(path, mode);
  return path;
}

/** Returns the error message for a rejected key source, after checking that it does not leak the key. */
async function refusal(source: string, timeoutMs?: number): Promise<string> {
  const error: unknown = await readKey(source, timeoutMs === undefined ? {} : { timeoutMs }).catch(
    (thrown: unknown) => thrown,
  );
  expect(error).toMatchObject({ name: "QuorumError" });
  const { message, stack, cause } = error as Error;
  for (const secret of [hex, base64]) expect([message, stack, String(cause)].join()).not.toContain(secret);
  return message;
}

describe("key source", () => {
  test.each([
    ["32 bytes", key],
    ["hexadecimal text", `${hex}\n`],
    ["hexadecimal text in capitals", hex.toUpperCase()],
    ["base64 text", `${base64}\r\n`],
    ["a byte-order mark and an empty line", `\uFEFF${hex} \n\n`],
    ["UTF-16 text", Buffer.from(`\uFEFF${base64}\r\n`, "utf16le")],
    ["base64url text", key.toString("base64url")],
  ])("reads a key file with %s", async (_what, content) => {
    expect(Buffer.from(await readKey(await fileWith(content))).equals(key)).toBe(true);
  });

  test.each([
    ["an empty file", "", "openssl rand"],
    ["a password", "correct horse battery staple 1234", "32 random bytes"],
    ["a password of 32 letters", "a".repeat(32), "32 random bytes"],
    ["half a key", hex.slice(0, 32), "32 random bytes"],
    ["a longer key", Buffer.concat([key, key]), "64 bytes"],
  ])("rejects %s as a key", async (_what, content, reason) => {
    expect(await refusal(await fileWith(content))).toContain(reason);
  });

  test("rejects a file that others can read, a missing file, and a key given instead of a path", async () => {
    expect(await refusal(await fileWith(hex, { mode: 0o640 }))).toContain("chmod 600");
    expect(await refusal(join(directory, "nowhere"))).toContain("nowhere");
    for (const given of [hex, base64]) expect(await refusal(given)).toContain("not the key itself");
  });

  test("runs a command with arguments, quotes or a leading !, but reads a file whose name has a space", async () => {
    const path = await fileWith(hex, { name: "my key" });
    for (const source of [`cat "${path}"`, `!cat '${path}'`, `cat ${path.replace(" ", "\\ ")}`, path])
      expect(Buffer.from(await readKey(source)).equals(key)).toBe(true);
    const program = await fileWith(`#!/bin/sh\necho ${base64}\n`, { name: "print-key", mode: 0o700 });
    expect(Buffer.from(await readKey(`!${program}`)).equals(key)).toBe(true);
  });

  test("explains a command's failure without revealing its output or arguments", async () => {
    const failing = await fileWith(`#!/bin/sh\necho ${hex}\necho "vault is sealed ${hex}" >&2\nexit 3\n`, {
      name: "fail",
      mode: 0o700,
    });
    const message = await refusal(`${failing} token-in-argument`);
    expect(message).toContain("failed (3): vault is sealed");
    expect(message).not.toContain("token-in-argument");
    expect(await refusal("no-such-program --key")).toContain("ENOENT");
    expect(await refusal("sleep 60", 50)).toContain("took longer than");
    expect(await refusal("!")).toContain("empty");
    expect(await refusal("echo nothing useful")).toContain("the output of echo");
  });
});
