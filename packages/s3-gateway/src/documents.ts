/** The documents of S3 and of MinIO, for programs that exchange them with another store. */
export { seal, unseal } from "./admin/sealed-body.js";
export { minioEvent, type Notification, s3Event } from "./buckets/event-records.js";
export { lifecycleRulesOfXml } from "./buckets/lifecycle-operations.js";
export { notificationRulesOfXml } from "./buckets/notification-operations.js";
export { bucketTagsOfXml, corsRulesOfXml, publicAccessBlockOfXml } from "./buckets/settings-operations.js";
export { objectLockOfXml } from "./buckets/versioning-operations.js";
export { websiteOfXml } from "./website/configuration.js";
