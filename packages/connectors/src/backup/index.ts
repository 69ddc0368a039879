/** An entry of its own, so that a backup does not load the other connectors. */
export { directoryBackend } from "./adapters/directory-backend.js";
export { inKnownBackend } from "./adapters/known-backend.js";
export { createSnapshot } from "./create.js";
export { extractFile } from "./extract.js";
export { pruneSnapshots } from "./prune.js";
export { listSnapshots } from "./repository.js";
export { restoreSnapshot } from "./restore.js";
export type { BackupRun } from "./run.js";
export { type Damage, verifySnapshots } from "./verify.js";
