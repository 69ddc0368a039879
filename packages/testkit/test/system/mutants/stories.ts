/** What the mutants' build contains. */
export { stories as fullDisk } from "../full-disk/stories.js";
export { stories as keys } from "../keys/stories.js";
export { stories as lostRecords } from "../lost-records/stories.js";
export { stories as quarantine } from "../quarantine/stories.js";
export { stories as receipts } from "../receipts/stories.js";
export { stories as reconcile } from "../reconcile/stories.js";
export { stories as recovery } from "../recovery/stories.js";
export { stories as replication } from "../replication/stories.js";
export { stories as singleRules } from "../single-rules/stories.js";
export { stories as sites } from "../sites/stories.js";
export { stories as snapshots } from "../snapshots/stories.js";
export { stories as time } from "../time/stories.js";
export { stories as uploads } from "../uploads/stories.js";
export { stories as copies } from "../witness/copy-stories.js";
export { stories as witness } from "../witness/stories.js";
