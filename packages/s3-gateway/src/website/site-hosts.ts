/**
 * Which host names are websites. A site runs the scripts of whoever may write to its bucket, and browsers share cookies
 * between all ports of a host. So a port of its own is not enough to keep a site away from the console's login: no site
 * is served under an address or under one of this machine's names.
 */
import type { S3GatewayConfig } from "../config.js";
import { bucketOfHost } from "../http/address.js";

export class SiteHosts {
  readonly #siteDomains: readonly string[];
  readonly #allDomains: readonly string[];
  readonly #ownNames: ReadonlySet<string>;

  constructor({ websiteDomains = [], domains, host, publicUrl }: S3GatewayConfig, machineNames: readonly string[]) {
    this.#siteDomains = websiteDomains;
    this.#allDomains = [...websiteDomains, ...domains];
    const names = [host, ...domains, ...machineNames, ...(publicUrl ? [new URL(publicUrl).hostname] : [])];
    this.#ownNames = new Set(names.map((name) => name.toLowerCase()));
  }

  /** @returns the site's bucket; undefined if the request is one of S3 */
  onS3Port(host = ""): string | undefined {
    if (this.#siteDomains.length === 0) return undefined;
    const name = nameOf(host);
    const bucket = bucketOfHost(name, this.#allDomains);
    return bucket && this.#siteDomains.includes(name.slice(bucket.length + 1)) && !this.#ownNames.has(name)
      ? bucket
      : undefined;
  }

  /** @returns the site's bucket; empty if this host can have no site */
  onWebsitePort(host = ""): string {
    const name = nameOf(host);
    // A name without a dot is a machine's. An address needs no check, since no bucket can be named like one.
    if (this.#ownNames.has(name) || !name.includes(".")) return "";
    return bucketOfHost(name, this.#allDomains) ?? name;
  }
}

function nameOf(host: string): string {
  return host.replace(/\.?(:\d+)?$/, "").toLowerCase();
}
