/** Request headers that change nothing here. They are accepted in every operation, and need not be signed. */
export const harmlessHeaders: ReadonlySet<string> = new Set(
  [
    // These describe the client, or a CDN.
    ...["api-version", "user-agent", "cf-id"],
    // Opt-ins with no effect here: requester pays, and an MD5 appended to the content.
    ...["request-payer", "te"],
    // Response headers, which clients such as s3cmd send back when they change an object.
    ...["bucket-region", "expiration", "id-2", "missing-meta", "mp-parts-count", "request-id", "tagging-count"],
    ...["version-id", "cf-pop"],
  ].map((name) => `x-amz-${name}`),
);
