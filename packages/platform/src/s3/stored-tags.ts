/** S3 allows all headers of a request this much together. */
const escapedLengthMax = 8192;

/**
 * The value of `s3TagsAttribute`, in the format of `x-amz-tagging`. Escaped, S3's longest tags in Chinese would take
 * twice the room that a file's attributes have. So long tags keep what is not ASCII as it is, which parses the same.
 */
export function storedTagsOf(tags: URLSearchParams): string {
  const escaped = tags.toString();
  return escaped.length <= escapedLengthMax ? escaped : escaped.replace(/(%[89A-F][\dA-F])+/g, decodeURIComponent);
}
