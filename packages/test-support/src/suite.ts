/** Whether `npm run test:soak` runs the tests. Some of them then play more seeds, larger sizes or further variants. */
export const isSoak = process.env.QUORUMFS_TEST_SUITE === "soak";
