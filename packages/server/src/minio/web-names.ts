/**
 * `MINIO_DOMAIN` and `MINIO_API_CORS_ALLOW_ORIGIN`. MinIO starts with any text in them, and what is no domain or origin
 * matches no request. So such a text is left out here too, with a warning.
 */
import { isCorsOrigin, isDomain } from "@quorumfs/s3-gateway/config";
import { environmentName } from "@quorumfs/service/settings";
import type { Environment, Variables } from "./variables.js";

interface Names {
  readonly names: readonly string[];
  readonly notices: readonly string[];
}

export function domainsOf(variables: Variables): Names {
  const [names, ignored] = sorted(variables.take("DOMAIN"), (text) => text.replace(/:\d+$/, ""), isDomain);
  return { names, notices: ignored.map((text) => `${text} in MINIO_DOMAIN is ignored: write it like s3.example.com`) };
}

export function corsOriginsOf(variables: Variables, environment: Environment): Names {
  const given = variables.take("API_CORS_ALLOW_ORIGIN");
  // The default must not take the place of a narrower setting of our own.
  if (given === undefined && ["cors-origin", "config"].some((flag) => environment[environmentName(flag)]))
    return { names: [], notices: [] };
  const [origins, ignored] = sorted(given ?? "*", asBrowsersWriteIt, isCorsOrigin);
  return {
    // MinIO lets the pages of `*` send credentials. Here that takes a pattern.
    names: origins.includes("*") ? ["*://*", "*"] : origins.length > 0 ? origins : ["none"],
    notices: ignored.map(
      (text) => `${text} in MINIO_API_CORS_ALLOW_ORIGIN is ignored: write it like https://app.example.com`,
    ),
  };
}

/** Without a final slash, in lower case, and without the scheme's own port. */
function asBrowsersWriteIt(text: string): string {
  const url = /^https?:\/\/[^/*?#@]+\/?$/i.test(text) ? URL.parse(text) : undefined;
  return url?.origin ?? text.replace(/\/$/, "");
}

/** @returns the entries of a list that are valid once they are mended, and the others as they were written */
function sorted(list: string | undefined, mend: (text: string) => string, isValid: (text: string) => boolean) {
  const texts = list?.match(/[^\s,]+/g) ?? [];
  return [texts.map(mend).filter(isValid), texts.filter((text) => !isValid(mend(text)))] as const;
}
