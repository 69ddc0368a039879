/**
 * Bucket names follow the rules of S3, where they are also host names. Programs keep their own data in internal
 * buckets, whose names begin with a dot. These work like any other bucket, but are listed only on request.
 */
import { invalidArgument } from "../errors/invalid-argument.js";
import { quote } from "./quote.js";

const plainName = /^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/;
// Labels of a host name, joined by single dots: S3 refuses "..", ".-" and "-.".
const dottedName = /^(?=.{3,63}$)[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)+$/;
const ipv4Address = /^\d+\.\d+\.\d+\.\d+$/;
const internalMark = ".";

/**
 * @throws QuorumError `invalid_argument` unless the name has 3 to 63 characters from a-z, 0-9, `-` and `.`, with a
 *   letter or digit at both ends and on both sides of each dot, and is not an IPv4 address. A leading dot is allowed.
 */
export function checkBucketName(name: string): string {
  if (plainName.test(name)) return name;
  const rest = isInternalBucket(name) ? name.slice(internalMark.length) : name;
  if (plainName.test(rest) || isDottedName(rest)) return name;
  throw invalidArgument(
    `bucket name ${quote(name)} is not valid; use 3 to 63 lower-case letters, digits, hyphens and dots, ` +
      "with a letter or digit at both ends and next to each dot; it must not look like an IP address",
  );
}

/** Whether a bucket belongs to a program, such as `.s3-uploads`, and not to users. */
export function isInternalBucket(name: string): boolean {
  return name.startsWith(internalMark);
}

// The prefix "xn--" is refused only here: names without dots may have it, for compatibility.
function isDottedName(name: string): boolean {
  return dottedName.test(name) && !ipv4Address.test(name) && !name.startsWith("xn--");
}
