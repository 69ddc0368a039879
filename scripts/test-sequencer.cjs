// The order of a run. Jest would go by size alone in a new clone, and start the longest test almost last.
const { statSync } = require("node:fs");

// Installations, drills, simulations and some waits are long, however short their files are.
const first =
  /(stories|sites|site-drill|site-scripts|daily|processes\/network|test\/(program|flags|store|later-store)|key-record|home-server|stray-records|named-keys|\.soak)\.test\.ts$|testkit\/test\/(simulation|install)\//;
const longest = /install\.test\.ts$/;
const weightOf = ({ path }) =>
  statSync(path).size + [first, longest].filter((files) => files.test(path)).length * 2 ** 32;

module.exports = class LongestFirst {
  sort(tests) {
    return tests.toSorted((a, b) => weightOf(b) - weightOf(a));
  }

  cacheResults() {}
};
