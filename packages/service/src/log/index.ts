export { createLog, type ProcessLog } from "./adapters/process-log.js";
export { type LogLevel, logLevels } from "./log-flags.js";
