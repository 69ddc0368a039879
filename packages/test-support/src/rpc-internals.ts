export { GrpcChannel } from "../../rpc/src/adapters/channel.js";
export { Dialer } from "../../rpc/src/adapters/dialer.js";
export { grpcNetwork } from "../../rpc/src/adapters/grpc-network.js";
export { Http2Transport } from "../../rpc/src/adapters/http2-transport.js";
export { concurrentStreamsMax, messageBytesMax } from "../../rpc/src/adapters/limits.js";
