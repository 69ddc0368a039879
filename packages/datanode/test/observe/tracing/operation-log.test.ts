import { expect, test } from "@jest/globals";
import { entryPath } from "@quorumfs/core";
import { OperationLog } from "../../../src/observe/tracing/operation-log.js";

test("a slow vote on an older version is logged with its path and id, and without a NUL", () => {
  const lines = [];
  const log = new OperationLog({ clock: { nowMs: () => 0 }, log: { warn: (_event, fields) => lines.push(fields) } });
  log.slowVote({ vote: "accept", from: 1, path: entryPath("a.txt", 41), requestId: new Uint8Array(0) }, 600);
  expect(lines).toMatchObject([{ path: "a.txt", versionId: 41 }]);
});
