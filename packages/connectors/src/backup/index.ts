/** An entry of its own, so that a backup does not load the other connectors. */
export { directoryPlace } from "./adapters/directory-place.js";
export { inKnownPlace } from "./adapters/known-place.js";
export { createSnapshot } from "./create.js";
export { extractFile } from "./extract.js";
export { pruneSnapshots } from "./prune.js";
export { listSnapshots } from "./repository.js";
export { restoreSnapshot } from "./restore.js";
export type { BackupRun } from "./run.js";
export { type Damage, verifySnapshots } from "./verify.js";
