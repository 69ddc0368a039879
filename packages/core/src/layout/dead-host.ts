/**
 * A machine that fails takes all its processes with it. Nothing but their addresses says that they belong together.
 * `hostOf` does not help: only DataNodes have a `--machine`, and it counts all loopback addresses as one.
 */

interface Listener {
  /** `host:port`. */
  readonly address: string;
  /** A gateway's URL, whose host may differ from that of its address. */
  readonly url?: string;
}

/** The hosts on which DataNodes are known, and none of them is up. */
export function deadHosts(nodes: readonly (Listener & { readonly isUp: boolean })[]): readonly string[] {
  const living = new Set(nodes.filter(({ isUp }) => isUp).map(({ address }) => hostIn(address)));
  return [...new Set(nodes.map(({ address }) => hostIn(address)))].filter((host) => !living.has(host));
}

/** A gateway that listens on all addresses gives its machine's short name, such as `n1` for `n1.example.com`. */
export function listensOn(host: string, { address, url }: Listener): boolean {
  if (hostIn(address) === host) return true;
  return (
    url !== undefined && (hostIn(url.replace(/^https?:\/\//, "")) === host || host.startsWith(`${hostIn(address)}.`))
  );
}

export function hostIn(address: string): string {
  return address.replace(/:\d+$/, "").toLowerCase();
}
