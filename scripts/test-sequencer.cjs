// The order of a run of several projects. Jest would go by size alone in a new clone, and start the longest test almost last.
const { statSync } = require("node:fs");

// The installation takes longest. Drills and simulations are long too, however short their files are.
const first =
  /(stories|sites|site-drill|site-scripts|daily|processes\/network|test\/program)\.test\.ts$|testkit\/test\/(simulation|install)\//;
const weightOf = ({ path }) => statSync(path).size + (first.test(path) ? 2 ** 32 : 0);

module.exports = class LongestFirst {
  sort(tests) {
    return tests.toSorted((a, b) => weightOf(b) - weightOf(a));
  }

  cacheResults() {}
};
