// The order of a run of several projects. Jest would go by size alone in a new clone, and start the longest test almost last.
const { statSync } = require("node:fs");

const weightOf = ({ path }) => (path.endsWith("install.test.ts") ? Number.MAX_SAFE_INTEGER : statSync(path).size);

module.exports = class InstallationFirst {
  sort(tests) {
    return tests.toSorted((a, b) => weightOf(b) - weightOf(a));
  }

  cacheResults() {}
};
