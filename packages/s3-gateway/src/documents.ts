/** S3's documents of bucket settings, for programs that read them from another store. */
export { lifecycleRulesOfXml } from "./buckets/lifecycle-operations.js";
export { notificationRulesOfXml } from "./buckets/notification-operations.js";
export { bucketTagsOfXml, corsRulesOfXml, publicAccessBlockOfXml } from "./buckets/settings-operations.js";
export { objectLockOfXml } from "./buckets/versioning-operations.js";
