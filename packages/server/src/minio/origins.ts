/** What the user has written, for the refusal of a setting that was made from MinIO's command and variables. */
import { QuorumError } from "@quorumfs/core";
import { environmentName } from "@quorumfs/service/settings";
import type { Variables } from "./variables.js";

/** For each flag, the variables that set it. The first that is set counts. */
export const variablesOf = {
  "public-url": ["SERVER_URL"],
  "console-name": ["BROWSER_REDIRECT_URL"],
  domain: ["DOMAIN"],
  "cors-origin": ["API_CORS_ALLOW_ORIGIN"],
  region: ["REGION", "SITE_REGION", "REGION_NAME"],
  survive: ["STORAGE_CLASS_STANDARD"],
  "abandon-uploads": ["API_STALE_UPLOADS_EXPIRY"],
  "kms-secret-key": ["KMS_SECRET_KEY"],
  "kms-secret-key-file": ["KMS_SECRET_KEY_FILE"],
  "kms-auto-encryption": ["KMS_AUTO_ENCRYPTION"],
} as const;

/**
 * @param flags those that have been given a value
 * @param others the origins of those that come from no single variable
 * @returns by the name of our variable
 */
export function originsOf(
  flags: readonly string[],
  variables: Variables,
  others: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string>> {
  const names = new Map<string, readonly string[]>(Object.entries(variablesOf));
  const originOf = (flag: string) => others[flag] ?? variables.originOf(...(names.get(flag) ?? []));
  return Object.fromEntries(flags.map((flag) => [environmentName(flag), originOf(flag) ?? "MinIO's command"]));
}

/** @throws what `read` throws; a refusal then names this origin */
export function readFrom<T>(origin: string | undefined, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { code, message } = QuorumError.from(cause);
    if (code !== "invalid_argument" || origin === undefined) throw cause;
    throw new QuorumError({ code, message: `${origin}: ${message}`, cause });
  }
}
