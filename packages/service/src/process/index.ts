export { keepHeapHeadroom } from "./adapters/heap-headroom.js";
export { type ProcessFacts, processFacts } from "./adapters/process-facts.js";
export { type ProcessProbe, processProbe, type ProcessSample } from "./adapters/process-probe.js";
export { type Binary, runBinary, type Running } from "./adapters/run-binary.js";
