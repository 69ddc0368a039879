/**
 * A client of grpc-js whose socket we can watch and close. By itself, grpc-js never gives up an attempt to connect, not
 * even when the client is closed, and does not tell whether bytes arrive. A resolver and credentials of our own give us
 * both. Their interfaces are experimental, so the version is pinned, and `channel.test.ts` covers what we rely on.
 */
import { CallCredentials, ChannelCredentials, type ChannelOptions, Client, experimental } from "@grpc/grpc-js";
import { invalidArgument, noop } from "@quorumfs/core";
import type { Dialer } from "./dialer.js";
import { clientOptions } from "./limits.js";

const scheme = "quorumfs";
const endpointOption = "quorumfs.endpoint";

interface SocketHooks {
  /** Closes a socket that is still connecting, and prevents further attempts. */
  readonly signal: AbortSignal;
  /** Gets the socket once it has connected, and adds TLS. */
  readonly secure: experimental.SecureConnector["connect"];
}

export function grpcJsClient({ target, authority }: Dialer, { signal, secure }: SocketHooks): Client {
  const { host, port } = target;
  // `net.connect` would throw, and leave a socket behind on which the signal raises an uncaught error.
  if (!(Number.isInteger(port) && port >= 0 && port <= 65_535) || host.includes("\0"))
    throw invalidArgument("it is not a valid address");
  experimental.registerResolver(scheme, GivenEndpoint);
  return new Client(`${scheme}:peer`, new OwnHandshake({ signal, secure }), {
    ...clientOptions,
    "grpc.default_authority": authority,
    // grpc-js passes an address to `net.connect` as it is, which looks the name up and obeys the signal.
    [endpointOption]: { addresses: [{ ...target, signal }] },
  });
}

class GivenEndpoint implements experimental.Resolver {
  #report: () => void;

  constructor(_target: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
    this.#report = () => {
      this.#report = noop;
      listener({ ok: true, value: [options[endpointOption] as experimental.Endpoint] }, {}, null, "");
    };
  }

  static getDefaultAuthority(): string {
    return scheme;
  }

  updateResolution(): void {
    queueMicrotask(() => this.#report());
  }

  destroy(): void {
    this.#report = noop;
  }
}

class OwnHandshake extends ChannelCredentials {
  readonly #hooks: SocketHooks;

  constructor(hooks: SocketHooks) {
    super();
    this.#hooks = hooks;
  }

  /** It only decides whether these can be combined with credentials for calls. */
  override _isSecure(): boolean {
    return false;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(): experimental.SecureConnector {
    const { signal, secure } = this.#hooks;
    return {
      connect: secure,
      // After a failure, even a closed client dials once more. With an aborted signal, that socket would never be closed.
      waitForReady: () => (signal.aborted ? Promise.reject(new Error("connection lost")) : Promise.resolve()),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: noop,
    };
  }
}
