// Compiles TypeScript for Jest's own module system, which `--coverage` and `--watch` use.
import { transform } from "./test-loader.mjs";

export default { process: transform };
