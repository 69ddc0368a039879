import { expect, test } from "@jest/globals";
import { exitCodeOf } from "@quorumfs/core";
import { listenError } from "../../src/http/adapters/serve-http.js";

test.each([
  ["EADDRNOTAVAIL", 5],
  ["ENOTFOUND", 5],
  ["EACCES", 2],
])("a failure to listen with %s gives exit code %i", (code, exitCode) => {
  const cause = Object.assign(new Error(`listen ${code}`), { code });
  expect(exitCodeOf(listenError(cause, { host: "node-1", port: 7101 }).code)).toBe(exitCode);
});
