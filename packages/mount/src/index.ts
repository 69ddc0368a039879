export { MountPoint } from "./adapters/mount-point.js";
export { type Mount, type MountOptions, startMount } from "./mount.js";
