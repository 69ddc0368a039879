import type { FaultName } from "../options.js";
import { loseDirectory, restore, wrongClock } from "./accidents.js";
import { bitFlip, diskFull, loseDisk, swapDisk } from "./disks.js";
import type { FaultKind } from "./fault.js";
import { gateway } from "./gateway.js";
import { clone, freeze, noVolume, powerLoss } from "./machines.js";
import { drain, join, resize } from "./membership.js";
import { oneWay, partition, slow } from "./network.js";
import { kill, pause, superNode } from "./processes.js";
import { scheme } from "./scheme.js";

const allFaultKinds: readonly FaultKind[] = [
  ...[kill, pause, partition, oneWay, slow, diskFull],
  ...[bitFlip, loseDisk, swapDisk, join, drain, resize, scheme, superNode, gateway],
  ...[restore, loseDirectory, wrongClock],
  ...[powerLoss, freeze, noVolume, clone],
];

export function kindsOf(names: readonly FaultName[]): readonly FaultKind[] {
  return allFaultKinds.filter(({ name }) => names.includes(name));
}
