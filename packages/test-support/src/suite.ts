import { describe, test } from "@jest/globals";
import { skipping, soakOnly } from "../../../scripts/test-skips.mjs";

/** Whether `npm run test:soak` runs the tests. Some of them then play more seeds, larger sizes or further variants. */
export const isSoak = process.env.QUORUMFS_TEST_SUITE === "soak";

/** For a further variant, which can find something that CI cannot. */
export const soakTest = isSoak ? test : skipping(test.skip, soakOnly);
export const describeInSoak = isSoak ? describe : skipping(describe.skip, soakOnly);
