// Stands in for fast-check in tests. By default it draws a new seed for each run, so that a test could fail by chance.
// The import names the file, because Jest maps the package's name to this module.
import * as fc from "../node_modules/fast-check/lib/fast-check.js";

// Without the second setting, arrays and strings have about ten elements, whatever their `maxLength`.
fc.configureGlobal({ seed: Number(process.env.SEED ?? 1), defaultSizeToMaxWhenMaxSpecified: true });

export * from "../node_modules/fast-check/lib/fast-check.js";
