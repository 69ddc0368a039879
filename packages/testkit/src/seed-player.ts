/** A worker process of `npm run sim -- --jobs`. */
import { serveBatches } from "./adapters/seed-processes.js";
import { runBatch } from "./system-command.js";

serveBatches(({ from, count }) => runBatch(from, count));
