import { expect, test } from "@jest/globals";
import { FileInfo, RetentionMode, VersionLock } from "@quorumfs/proto";
import { toFileInfo } from "../../src/model/file.js";

test.each([
  [2 ** 52, "9999-12-31T23:59:59.999Z"],
  [Date.UTC(9999, 11, 31, 23, 59, 59), "9999-12-31T23:59:59.000Z"],
])("a retention until %i is shown as %s, which S3 can name", (untilMs, shown) => {
  const mode = RetentionMode.RETENTION_MODE_COMPLIANCE;
  const lock = VersionLock.fromPartial({ retention: { mode, untilMs } });
  const { retention } = toFileInfo("box", FileInfo.fromPartial({ versionId: "1", lock })).lock;
  expect(retention.until.toISOString()).toBe(shown);
});
