import { expect, test } from "@jest/globals";
import { retryNotices } from "../../src/output/sdk-log.js";

test("a busy DataNode is mentioned only once the same operation has waited for two seconds", () => {
  let nowMs = 0;
  const lines = [];
  const log = retryNotices({ nowMs: () => nowMs }, (line) => lines.push(line));
  for (const operation of ["put a", "put b", "put c", "put b"]) {
    nowMs += 3000;
    log.debug("operation.retried", { operation, code: "resource_exhausted", error: "overloaded" });
  }
  expect(lines).toEqual(["quorumfs: still trying to put b: overloaded"]);
});
