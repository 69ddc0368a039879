export { type DataNodeConfig, dataNodeConfig } from "./config.js";
export { type DataNode, startDataNode } from "./datanode.js";
export type { DataNodeOptions } from "./datanode-options.js";
export { dataNodeMetrics, type DataNodeSources } from "./metrics.js";
export { StoreMeter } from "./observe/store-meter.js";
export { openAuditFiles } from "./observe/audit/adapters/open-audit-files.js";
export type { AuditFiles } from "./observe/audit/audit-files.js";
export { requestFromWire } from "./vote/replica/wire.js";
export { isStoreUseless } from "./cluster/store-fault.js";
