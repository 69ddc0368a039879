// Stands in for fast-check in tests. By default it draws a new seed for each run, so that a test could fail by chance.
// The import names the file, because Jest maps the package's name to this module.
import fc from "../node_modules/fast-check/lib/fast-check.js";

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) });

export * from "../node_modules/fast-check/lib/fast-check.js";
export default fc;
