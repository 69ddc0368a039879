export { messageBytesMax } from "../../rpc/src/adapters/limits.js";
