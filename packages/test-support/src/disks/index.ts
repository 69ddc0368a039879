export * from "./damage.js";
export * from "./freezable-volume.js";
export * from "./paged-store.js";
export * from "./slow-reads.js";
export * from "./small-volume.js";
export { destroyRecord } from "./destroy-record.js";
export * from "./usb-stick.js";
