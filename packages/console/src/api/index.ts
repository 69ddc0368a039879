/**
 * The API between the console's page and its server: JSON under `/api/`, and one stream of server-sent events. Each
 * file here has the requests and types of one page.
 *
 * Every error response has an {@link ApiError} as its body. Requests that change something (POST, PUT, DELETE) carry
 * the header `X-QuorumFS-Console: 1`, which forms and other sites cannot send. JSON bodies have the type
 * `application/json`. If a token is set, every request but `about` and `login` needs `Authorization: Bearer TOKEN` or a
 * login cookie. Clusters with TLS require an access key instead: log in to get a cookie. The cluster then authorizes
 * each request, and a forbidden one gets 403 `permission_denied`.
 *
 * Times are wall-clock ms since 1970, sizes are in bytes, and rates are per second. Unknown values are null. Strings
 * (paths, messages, addresses, zones) may contain any character, so never render them as HTML.
 */
export type * from "./access.js";
export type * from "./account.js";
export type * from "./activity.js";
export type * from "./audit.js";
export type * from "./bucket.js";
export type * from "./buckets.js";
export type * from "./cluster.js";
export type * from "./errors.js";
export type * from "./events.js";
export type * from "./explain.js";
export type * from "./files.js";
export type * from "./jobs.js";
export type * from "./keys.js";
export type * from "./layout.js";
export type * from "./session.js";
export type * from "./snapshots.js";
export type * from "./space.js";
export type * from "./stream.js";
export type * from "./workload.js";
