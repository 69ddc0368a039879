export { authorityFileName, clientCommands } from "./client-commands.js";
export { deadMachines, deadZones, isOnDeadMachine, superNodesLeftText } from "./dead-machines.js";
export { diskToleranceText } from "./disk-tolerance.js";
export { examine } from "./doctor/checks.js";
export { type Facts, gatewaysOf, gatherFacts, linksOf, nameIn } from "./doctor/facts.js";
export { type Finding, type FindingLevel, summaryOf, summaryText } from "./doctor/finding.js";
export { examineWithoutLeader } from "./doctor/without-leader.js";
export { hasManyMachines, namesText, sortedNamesText } from "./many-machines.js";
export { describePlan, evennessText, percentText } from "./plan-description.js";
export {
  bucketTitle,
  describeBucketSpace,
  describeVolumeSpace,
  overbookedText,
  spaceCaveats,
  type SpaceLine,
  volumeTitle,
} from "./space-description.js";
export { behindText, emptyDownNodes, lacksOnlyCopies, type Obstacle, obstaclesOf } from "./sync-obstacles.js";
export {
  afterText,
  costText,
  describeCoding,
  describeProtection,
  describeStorePlan,
  failuresText,
  recordsLimitText,
  roomAfterText,
  roomText,
  schemeText,
} from "./store-description.js";
export { survivalLine } from "./survival-description.js";
export { quarantineText } from "./doctor/check-quarantine.js";
export { siteBucketsOf, siteBucketText, siteGaps } from "./doctor/check-sites.js";
export { nextStepOf } from "./next-step.js";
export { websiteAddressText } from "./website-address.js";
