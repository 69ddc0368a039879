// Compiles TypeScript for Jest.
import { createTransformer } from "@swc/jest";

const swc = createTransformer({
  jsc: { parser: { syntax: "typescript" }, target: "es2022" },
  module: { type: "es6" },
  // Beside the code, not in it: every test file parses the code again.
  sourceMaps: true,
});

export default {
  ...swc,
  // Jest's configuration differs from project to project, but has no effect on the result.
  getCacheKey: (source, path, options) => swc.getCacheKey(source, path, { ...options, configString: "" }),
};
