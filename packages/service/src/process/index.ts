export { type Child, describeExit, errorCodeOfExit, errorOfExit, type Exit, startChild } from "./adapters/child.js";
export { keepHeapHeadroom } from "./adapters/heap-headroom.js";
export { type ProcessFacts, processFacts } from "./adapters/process-facts.js";
export { type ProcessProbe, processProbe, type ProcessSample } from "./adapters/process-probe.js";
export { type Binary, type Host, runBinary, type Running } from "./adapters/run-binary.js";
export { type Supervised, Supervisor } from "./supervisor.js";
export { keepBallast, releaseBallastIfFull } from "./adapters/ballast.js";
export { hasParent } from "./adapters/parent.js";
export { type SharedStart, startInProcess } from "./adapters/shared-process.js";
