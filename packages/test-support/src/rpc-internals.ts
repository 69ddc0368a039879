export { Http2Transport } from "../../rpc/src/adapters/http2-transport.js";
export { messageBytesMax } from "../../rpc/src/adapters/limits.js";
