import { Durability } from "@quorumfs/proto";

/** Where replicas must have a write before they acknowledge it: on disk or in memory. */
export type DurabilityClass = "fsync" | "memory";

export function toDurability(durability: Durability): DurabilityClass {
  return durability === Durability.DURABILITY_MEMORY ? "memory" : "fsync";
}

export function fromDurability(durability: DurabilityClass | undefined): Durability {
  return durability === "memory" ? Durability.DURABILITY_MEMORY : Durability.DURABILITY_FSYNC;
}
