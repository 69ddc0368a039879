import { chmodSync, chownSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { testIf } from "@quorumfs/test-support/needs";
import { closeSecretFile, holdsSecret } from "../src/index.js";

const directory = mkdtempSync(join(tmpdir(), "quorumfs-test-"));
afterAll(() => rmSync(directory, { recursive: true }));

function afterClosing(mode: number, { uid = process.geteuid(), gid = process.getegid() } = {}) {
  const path = join(directory, "secret");
  writeFileSync(path, "text");
  chownSync(path, uid, gid);
  chmodSync(path, mode);
  return { warning: closeSecretFile(path), mode: statSync(path).mode & 0o777 };
}

test("our own secret file is closed if all can read it, and keeps a mode that was chosen", () => {
  expect(afterClosing(0o644)).toEqual({ mode: 0o600 });
  expect(afterClosing(0o440)).toEqual({ mode: 0o440 });
});

testIf(process.geteuid?.() === 0, "root")("a chosen group keeps its access, and another user's file stays", () => {
  expect(afterClosing(0o644, { gid: 4321 })).toEqual({ mode: 0o640 });
  expect(afterClosing(0o644, { uid: 4321 })).toEqual({ mode: 0o644, warning: expect.stringContaining("chmod") });
});

test.each([
  { secret: "a" },
  { secretKey: "a" },
  { SecretAccessKey: "a" },
  { join: "a" },
  { bearerToken: "a" },
  { certificate: { privateKey: "a" } },
  { url: "https://s3.example/box/a?X-Amz-Signature=00" },
])("the result %j holds a secret", (result) => {
  expect(holdsSecret([result])).toBe(true);
});

test.each([{ accessKey: "a", secretKey: "" }, { attributes: { token: "a" } }, { url: "https://s3.example/box/a" }])(
  "the result %j holds none",
  (result) => {
    expect(holdsSecret(result)).toBe(false);
  },
);
