export type { KeyHolder } from "./access/data-key-routes.js";
export { type SuperNodeConfig, superNodeConfig } from "./config.js";
export { declareUsage } from "./buckets/usage-metrics.js";
export {
  declareAuthority,
  declareGateways,
  declareGroup,
  declareReadings,
  declareSchedules,
  declareSites,
  superNodeInstruments,
} from "./metrics.js";
export { startSuperNode, type SuperNode } from "./supernode.js";
