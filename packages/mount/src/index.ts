export { type Mount, type MountOptions, startMount } from "./mount.js";
