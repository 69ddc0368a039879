export { grpcNetwork, type GrpcNetworkOptions } from "./adapters/grpc-network.js";
export { callOtherThread, serveOtherThread } from "./adapters/in-process/other-thread.js";
export { probePort } from "./adapters/probe-port.js";
export { type CallDone, type CancelCall, Lane, type LaneMessage, type LaneOptions } from "./lane/lane.js";
export { type LaneCaller, serveLane, type ServedLane, type ServeLaneOptions } from "./lane/serve-lane.js";
export { LeaderChannel, relayHeader } from "./leader/leader-channel.js";
export { errorFromDetail, errorToDetail } from "./wire/error-detail.js";
export { decodeManifest, encodeManifest } from "./wire/manifest-codec.js";
export { lockFromWire, lockToWire, retentionFromWire, retentionToWire, versioningFromWire } from "./wire/versions.js";
