/** Where a request comes from, as conditions such as `aws:SourceIp` see it. */
import type { IncomingMessage } from "node:http";
import { addressOf, ipAddressIn, type IpRange, type Origin } from "@quorumfs/core";
import { claimedAddressesIn, clientAddressOf, isEncrypted, isProxied, isTrustedProxy } from "@quorumfs/service/http";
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
    return this.#client();
  }

  /** For the audit log: the client's address, with its port unless a proxy is in between. */
  get auditAddress(): string {
    const [client, peer] = [this.#client(), ipAddressIn(this.#peer)];
    return client !== undefined && client !== peer
      ? client
      : addressOf(peer ?? this.#peer, this.#request.socket.remotePort ?? 0);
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

  #client(): string | undefined {
    return clientAddressOf({ peer: this.#peer, headers: this.#request.headers }, this.#proxies);
  }

  #isProxy(address: string | undefined): boolean {
    return isTrustedProxy(address, this.#proxies);
  }
}
