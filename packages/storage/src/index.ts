export { lockDirectory } from "@quorumfs/platform";
export { openContentFiles } from "./adapters/content-files.js";
export {
  type DamagedStore,
  type DamagedStoreOptions,
  readDamagedStore,
  type RowSearch,
} from "./adapters/damaged-store.js";
export { openLmdbDisk } from "./adapters/lmdb-disk.js";
export { hasDataKeys, KeyRing, readDataKeys } from "./adapters/key-ring.js";
export { openDiskProbe } from "./adapters/open-disk-probe.js";
export { openEncryption } from "./adapters/open-encryption.js";
export { isEncrypted, requireRoomToEncrypt } from "./adapters/open-tables.js";
export { readContentFile } from "./adapters/read-content-file.js";
export { isBeingRebuilt, rebuildStore, type RebuiltStore } from "./adapters/rebuild-store.js";
export { type SetAsideStores, setAsideStoresIn, setStoreAside } from "./adapters/set-aside.js";
export { syncDirectory } from "./adapters/sync-directory.js";
export { openVolumeProbe, type VolumeProbe } from "./adapters/volume-probe.js";
export type { DiskProbe } from "./content/disk-probe.js";
export { filesOfEntries } from "./content/linked-file-system.js";
export type { Rewritable } from "./encryption/rewrite-step.js";
export { hasLostCommits, hasLostJournal, lostCommitsWrite } from "./journal/lost-commits.js";
export { mendStore } from "./adapters/mend-store.js";
export { mendNotesIn } from "./mend/mend-notes.js";
export { occasionally } from "./salvage/progress.js";
export {
  isInRange,
  isLost,
  joinedRanges,
  type LostRange,
  type SalvagedRow,
  type SalvagedTable,
  soleKeyOf,
} from "./salvage/salvaged-table.js";
export { isSealedRow, SealedTable, unsealed } from "./sealed-table.js";
export { watchedDisk } from "./watched-disk.js";
export { isLargeStore, isMarkedDamaged } from "./adapters/lmdb-page-file.js";
export { adoptStore, markIfRestored } from "./adapters/store-origin.js";
