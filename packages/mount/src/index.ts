export { MountPoint } from "./adapters/mount-point.js";
export { startMount } from "./mount.js";
