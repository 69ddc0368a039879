import { expect, test } from "@jest/globals";
import { driveOf, isBareRoot, parseMounts } from "../src/mounts.js";

/** Each is `PARENT DEVICE ROOT POINT TYPE`. The system has the id 1, and the others follow. */
function mountsOf(lines: readonly string[]) {
  const rows = ["0 8:1 / / ext4", ...lines].map(
    (line, index) => `${index + 1} ${line.replace(/\S+$/, "rw - $& x rw")}`,
  );
  return parseMounts(rows.join("\n"));
}

test.each([
  ["its drive", ["1 8:2 / /mnt/a\\040b xfs"], "/mnt/a b"],
  ["no drive whose name only begins alike", ["1 8:2 / /mnt/a xfs"], "/"],
  ["no drive in a sandbox's mount of a directory on itself", ["1 8:1 /mnt /mnt ext4"], "/"],
  ["its drive within such a mount", ["1 8:1 /mnt /mnt ext4", "2 8:2 / /mnt/a\\040b xfs"], "/mnt/a b"],
  ["no drive while an automounter waits", ["1 0:40 / /mnt autofs"], "/"],
  ["the drive that an automounter has mounted", ["1 0:40 / /mnt autofs", "2 8:2 / /mnt xfs"], "/mnt"],
  ["no drive that a later mount hides", ["1 8:2 / /mnt/a\\040b xfs", "1 8:3 / /mnt xfs"], "/mnt"],
])("a path has %s", (_, lines, point) => {
  expect(driveOf("/mnt/a b/data", mountsOf(lines)).point).toBe(point);
});

test.each([
  ["/", "/mnt/a", true],
  ["/data", "/mnt/a/data", true],
  ["/data", "/data", false],
  ["/data", "/other-data", false],
  ["/mnt/a", "/", false],
  ["/var/lib/docker/volumes/old/_data", "/var/lib/docker/volumes/new/_data", false],
])("a container that had the root %s and now has %s lacks its drive: %s", (withDrive, root, expected) => {
  expect(isBareRoot(root, { withDrive })).toBe(expected);
});
