export * from "./cutting-proxy.js";
export * from "./gateway.js";
export * from "./in-process-gateway.js";
export * from "./minio-settings.js";
export * from "./other-stores.js";
export * from "./s3-program.js";
export * from "./sdk-model.js";
export * from "./store-proxy.js";
