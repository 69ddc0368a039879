import { expect, test } from "@jest/globals";
import { FileInfo, RetentionMode, VersionLock } from "@quorumfs/proto";
import { toFileInfo } from "../../src/model/file.js";

test("a retention that ends after the year 9999 is shown with a date that S3 can name", () => {
  const mode = RetentionMode.RETENTION_MODE_COMPLIANCE;
  const lock = VersionLock.fromPartial({ retention: { mode, untilMs: 2 ** 52 } });
  const { retention } = toFileInfo("box", FileInfo.fromPartial({ versionId: "1", lock })).lock;
  expect(retention.until.toISOString()).toBe("9999-12-31T00:00:00.000Z");
});
