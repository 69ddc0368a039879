export { type Cost, growth, shared } from "./scale/cost.js";
export { generatePhotos } from "./scale/generated-photos.js";
export { listingCosts } from "./scale/listing-costs.js";
export { putCosts } from "./scale/put-costs.js";
export { measureRestarts } from "./scale/restart-costs.js";
export { tombstoneCosts } from "./scale/tombstone-costs.js";
export { Coverage } from "./simulation/coverage.js";
export { layoutRules } from "./simulation/followed-layout.js";
export { bytesOf, formatReply, formatRequest, formatValue } from "./simulation/format.js";
export {
  drawAnyPlan,
  drawMovingPlan,
  drawResizingPlan,
  movingProfiles,
  noFaults,
  planProfiles,
  usualRanges,
} from "./simulation/plan-profiles.js";
export type { PlanProfile } from "./simulation/plan-profiles.js";
export { drawPlan } from "./simulation/plan.js";
export type { HistoryPlan } from "./simulation/plan.js";
export { runHistory } from "./simulation/run-history.js";
export type { SimulationOptions } from "./simulation/run-history.js";
export { shrinkPlan } from "./simulation/shrink-plan.js";
export { coordinatorRules } from "./simulation/simulated-coordinator.js";
export { replicaRules } from "./simulation/simulated-replica.js";
export { superNodeRules } from "./simulation/simulated-super-node.js";
export { takeoverRules } from "./simulation/simulated-takeover.js";
