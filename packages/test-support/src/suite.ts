import { describe, test } from "@jest/globals";

/** Whether `npm run test:soak` runs the tests. Some of them then play more seeds, larger sizes or further variants. */
export const isSoak = process.env.QUORUMFS_TEST_SUITE === "soak";

/** For a further variant of something that CI tests elsewhere. */
export const soakTest = isSoak ? test : test.skip;
export const describeInSoak = isSoak ? describe : describe.skip;
