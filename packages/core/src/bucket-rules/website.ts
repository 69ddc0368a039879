/** A bucket's configuration as a website. It opens nothing: a site has only the files that everybody may read. */
import { ensure, hasOnly } from "../access/document-checks.js";

/** Has either `redirectAll` alone, or `index`. */
export interface WebsiteSettings {
  /** The file that stands for its folder, such as `index.html`. */
  readonly index?: string;
  /** The path of the file that is sent with the statuses 403 and 404. */
  readonly error?: string;
  /** 1 to 50 rules, of which the first match applies. */
  readonly redirects?: readonly WebsiteRedirect[];
  /** Sends every request to the same path on another host. */
  readonly redirectAll?: { readonly host: string; readonly protocol?: "http" | "https" };
}

/** What S3 calls a routing rule. The parts of the address that it does not name stay as they are. */
export interface WebsiteRedirect {
  /** Only for paths that begin with this. */
  readonly prefix?: string;
  /** Only for requests that would fail with this status. */
  readonly onStatus?: number;
  readonly protocol?: "http" | "https";
  /** May end in a port. */
  readonly host?: string;
  /** Replaces the whole path. */
  readonly toPath?: string;
  /** Replaces `prefix`. */
  readonly toPrefix?: string;
  /** 301, 302, 303, 307 or 308. Default: 301. */
  readonly status?: number;
}

/** S3's limit. */
const redirectsMax = 50;
const redirectStatuses: readonly unknown[] = [301, 302, 303, 307, 308];
const targetFields = ["protocol", "host", "toPath", "toPrefix"];

/** @throws QuorumError `invalid_argument` */
export function checkWebsite(website: unknown): asserts website is WebsiteSettings {
  const fields = ["index", "error", "redirects", "redirectAll"];
  ensure(hasOnly(website, fields), `a website can have only ${fields.join(", ")}`);
  const { index, error, redirects, redirectAll } = website;
  if (redirectAll !== undefined) {
    ensure(
      [index, error, redirects].every((field) => field === undefined),
      "a website that redirects all requests can have no documents or rules",
    );
    ensure(
      hasOnly(redirectAll, ["host", "protocol"]) && redirectAll["host"] !== undefined,
      "the redirect of all requests needs a host, and may have a protocol",
    );
    return checkOrigin(redirectAll);
  }
  ensure(
    isPathText(index) && /^[^/]+$/.test(index),
    "a website needs an index document without a slash, such as index.html",
  );
  ensure(
    error === undefined || (isPathText(error) && error !== ""),
    "the error document must be a path, such as 404.html",
  );
  if (redirects === undefined) return;
  ensure(
    Array.isArray(redirects) && redirects.length > 0 && redirects.length <= redirectsMax,
    `there must be 1 to ${redirectsMax} redirect rules`,
  );
  redirects.forEach(checkRedirect);
}

function checkRedirect(rule: unknown): void {
  const fields = ["prefix", "onStatus", ...targetFields, "status"];
  ensure(hasOnly(rule, fields), `a redirect rule can have only ${fields.join(", ")}`);
  const { prefix, onStatus = 404, toPath, toPrefix, status = 301 } = rule;
  ensure(
    targetFields.some((field) => rule[field] !== undefined),
    "a redirect rule must change the protocol, the host or the path",
  );
  ensure(toPath === undefined || toPrefix === undefined, "a redirect rule replaces either the path or its prefix");
  ensure(
    [prefix, toPath, toPrefix].every((text = "") => isPathText(text)),
    "the paths of a redirect rule must be texts of at most 1,024 characters",
  );
  ensure(
    typeof onStatus === "number" && /^[45]\d\d$/.test(String(onStatus)),
    "the error that a redirect rule applies to must be a status from 400 to 599",
  );
  ensure(redirectStatuses.includes(status), `the status of a redirect must be one of ${redirectStatuses.join(", ")}`);
  checkOrigin(rule);
}

function checkOrigin({ protocol = "http", host }: Record<string, unknown>): void {
  ensure(protocol === "http" || protocol === "https", "the protocol of a redirect must be http or https");
  const isHost = typeof host === "string" && /^([\w.-]{1,253}|\[[\da-f:.]+\])(:\d{1,5})?$/i.test(host);
  ensure(host === undefined || isHost, "write the host of a redirect like www.example.com, without a path");
}

/** Half a surrogate pair could not be written in a URL. */
function isPathText(text: unknown): text is string {
  return typeof text === "string" && text.length <= 1024 && !/\p{Cs}/u.test(text);
}
