export { type S3GatewayConfig, s3GatewayConfig } from "./config.js";
export { type S3GatewayOptions, startS3Gateway } from "./gateway.js";
export { gatewayMetrics } from "./metrics.js";
