/** Where a request comes from, as conditions such as `aws:SourceIp` see it. */
import type { IncomingMessage } from "node:http";
import { ipAddressIn, type IpRange, isInRange, type Origin, parseIpRange } from "@quorumfs/core";
import { claimedAddressesIn, isEncrypted, isProxied } from "@quorumfs/service/http";
import type { ProxyFault, ProxyWarnings } from "./proxy-warnings.js";

/** Works out each part only if a condition asks for it. */
export class RequestOrigin implements Origin {
  authType: string | undefined;
  readonly #request: IncomingMessage;
  /** A socket forgets its peer when it closes, and a request may go on after that. */
  readonly #peer: string;
  readonly #isEncrypted: boolean;
  readonly #proxies: readonly IpRange[];
  readonly #warnings: ProxyWarnings | undefined;

  /** @param proxies only their `X-Forwarded-For` and `X-Forwarded-Proto` are believed */
  constructor(request: IncomingMessage, proxies: readonly IpRange[], warnings?: ProxyWarnings) {
    this.#warnings = warnings;
    this.#request = request;
    this.#peer = request.socket.remoteAddress ?? "";
    this.#isEncrypted = isEncrypted(request);
    this.#proxies = proxies;
  }

  get address(): string | undefined {
    const [fault, peer] = [this.#proxyFault(), ipAddressIn(this.#peer)];
    if (fault && peer !== undefined) this.#warnings?.warn(fault, peer);
    // Each proxy appends the address that it sees. What stands before the last of our own is the client's claim.
    const hops = [...this.#listed("x-forwarded-for"), this.#peer].map(ipAddressIn);
    return hops.findLast((hop, index) => index === 0 || !this.#isProxy(hop));
  }

  get claimedAddresses(): readonly string[] {
    return this.#proxyFault() ? claimedAddressesIn(this.#request.headers) : [];
  }

  get isEncrypted(): boolean {
    const protocol = this.#isProxy(ipAddressIn(this.#peer)) ? this.#listed("x-forwarded-proto").at(-1) : undefined;
    return protocol === undefined ? this.#isEncrypted : protocol === "https";
  }

  get referer(): string | undefined {
    return this.#request.headers.referer;
  }

  get userAgent(): string | undefined {
    return this.#request.headers["user-agent"];
  }

  /** Set if the peer forwards the request, and is not known to name its client truthfully. */
  #proxyFault(): ProxyFault | undefined {
    const { headers } = this.#request;
    if (!isProxied(headers)) return undefined;
    if (!this.#isProxy(ipAddressIn(this.#peer))) return "untrusted";
    return headers["x-forwarded-for"] === undefined ? "silent" : undefined;
  }

  #listed(header: string): string[] {
    const value = this.#proxies.length > 0 ? this.#request.headers[header] : undefined;
    return typeof value === "string" ? value.split(",").map((item) => item.trim()) : [];
  }

  #isProxy(text: string | undefined): boolean {
    const address = this.#proxies.length > 0 ? parseIpRange(text ?? "") : undefined;
    return address !== undefined && this.#proxies.some((range) => isInRange(address, range));
  }
}
