const descriptions = new Map([
  ["ECONNREFUSED", "connection refused"],
  ["ECONNRESET", "connection lost"],
  ["EPIPE", "connection lost"],
  ["ETIMEDOUT", "connection timed out"],
  ["EHOSTUNREACH", "host unreachable"],
  ["ENETUNREACH", "network unreachable"],
  ["ENOTFOUND", "unknown host name"],
]);

const expiredCertificate =
  "a certificate has expired; check the clocks, or renew the authority (docs/guides/SECURITY.md) and log in again";

/**
 * Extracts the OS error from a library's message and puts it in plain words. For display only; no logic depends on it.
 */
export function describeSystemError(details: string): string {
  if (details.includes("certificate has expired")) return expiredCertificate;
  const name = /\bE[A-Z]{3,}\b/.exec(details)?.[0];
  return (name === undefined ? undefined : descriptions.get(name)) ?? details;
}

/** The message of a thrown value, if it has one. */
export function messageOf(thrown: unknown): string | undefined {
  if (typeof thrown !== "object" || thrown === null || !("message" in thrown)) return undefined;
  // A name with several addresses fails with one error for each, and without a message.
  if ("errors" in thrown && Array.isArray(thrown.errors)) return messageOf(thrown.errors.at(-1));
  return typeof thrown.message === "string" ? thrown.message : undefined;
}
