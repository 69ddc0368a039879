// Jest runs this once if any of the chosen tests is in a project that starts our commands, which run from dist/.
import { setUp } from "./setup.mjs";

export default async function buildForTests() {
  // scripts/test.mjs names the suite after it has built.
  if (process.env.QUORUMFS_TEST_SUITE === undefined) await setUp();
}
