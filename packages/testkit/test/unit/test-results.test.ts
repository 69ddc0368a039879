import { expect, test } from "@jest/globals";
import { countsOf, resultOf, skipping, soakOnly, summaryOf } from "@quorumfs/test-support";

/** The title that Jest is given for a test that is skipped for this reason. */
const titled = (title: string, reason: string) => skipping((full: string) => full, reason)(title);

const report = {
  numPassedTests: 1,
  testResults: [
    {
      name: "a.test.ts",
      status: "passed",
      assertionResults: [
        { status: "passed", fullName: "reads" },
        { status: "pending", fullName: titled("fills a disk", "needs root") },
        { status: "pending", fullName: `${titled("a mount", "needs FUSE")} writes` },
        { status: "pending", fullName: titled("plays more seeds", soakOnly) },
        { status: "pending", fullName: `${titled("a mount", "needs FUSE")} ${titled("writes a lot", soakOnly)}` },
      ],
    },
  ],
};

test("tests that cannot run are counted with their reasons, but those of the soak suite are not", () => {
  const result = resultOf(report);
  expect(countsOf(result)).toBe("1 passed, 0 failed, 2 skipped");
  expect(summaryOf(result)).toEqual(["SKIPPED 1: needs root", "SKIPPED 1: needs FUSE"]);
});

test("in CI, a skip that is not expected is a failure", () => {
  const result = resultOf(report, ["needs FUSE"]);
  expect(countsOf(result)).toBe("1 passed, 1 failed, 1 skipped");
  expect(result.failures).toEqual([
    { name: expect.stringContaining("a.test.ts: fills a disk"), message: expect.stringContaining("needs root") },
  ]);
});
