export { type DataNodeConfig, dataNodeConfig } from "./config.js";
export { type DataNode, startDataNode } from "./datanode.js";
export type { DataNodeOptions } from "./datanode-options.js";
export { dataNodeMetrics } from "./metrics.js";
export { nodeVolumeMeter } from "./adapters/node-volumes.js";
export { StoreMeter } from "./observe/store-meter.js";
export { openAuditFiles } from "./observe/audit/adapters/open-audit-files.js";
export { requestFromWire } from "./vote/replica/wire.js";
export { voteRowChecks } from "./store/records/row-checks.js";
export { rebuildDamagedStore, saveIdentityCopy } from "./rebuild/adapters/rebuild.js";
export { isStoreUseless } from "./cluster/identity.js";
// The parts of a listing, which the test kit runs on more nodes than it can start.
export { ClusterView } from "./cluster/cluster-view.js";
export { Lister, type ListPage } from "./content/listing/lister.js";
export { RangeQuorum } from "./content/listing/range-quorum.js";
export { VersionHistory } from "./content/files/history.js";
export { RangeReader } from "./store/records/range-reader.js";
export { recordKey } from "./store/records/record-key.js";
export { encodeRecord } from "./store/records/record.js";
export { rangePageToWire, rangeRequestFromWire } from "./vote/replica/range-wire.js";
// The rows of a chunk, of which the test kit generates more than it can upload.
export { chunkKeyBytes, ownerPartOf, uploadPartOf } from "./store/chunks/chunk-key.js";
export { encodeChunkRow, encodeKeptRow, encodeOwnerRow } from "./store/chunks/chunk-rows.js";
export { digestEntryOf } from "./store/chunks/kept-digests.js";
