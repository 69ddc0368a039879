export * from "./memory-disk.js";
export * from "./memory-network.js";
export * from "./virtual-clock.js";
