/**
 * A DataNode of a single machine can be reached in two ways: at its own address, and through the SuperNode's port. The
 * first may mean nothing here, as behind a container's port mapping. The second costs a copy, and needs the SuperNode.
 */
import { hostname } from "node:os";
import { addressOf, type Channel, type ConnectOptions, type Network, QuorumError, splitAddress } from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";

/** A SuperNode that passes connections on. */
export interface Relay {
  /** Where this client has reached it. */
  readonly address: string;
  /** Its port, as it knows it. */
  readonly ownPort: number;
}

type Way = "direct" | "relayed";

const probeTimeoutMs = 3000;

/** Opens the channels to one DataNode. They all take the other way once theirs fails and the other answers. */
export class NodeRoute {
  readonly #network: Network;
  readonly #relay: () => Relay | undefined;
  #way: Way | undefined;
  #probe: Promise<void> | undefined;

  constructor(network: Network, relay: () => Relay | undefined) {
    this.#network = network;
    this.#relay = relay;
  }

  connect(options: ConnectOptions): Channel {
    const channels = new Map<string, Channel>();
    let isClosed = false;
    const channelOf = (way: Way): Channel => {
      const relay = way === "relayed" ? this.#relay() : undefined;
      const { address } = relay ?? options;
      const channel = channels.getOrInsertComputed(address, () =>
        this.#network.connect({ ...options, address, isRelayed: !!relay }),
      );
      if (isClosed) channel.close();
      return channel;
    };
    const currentWay = () => this.#wayTo(options.address);
    const reconsider = async (failed: Way, thrown: unknown): Promise<void> => {
      if (isClosed || !this.#relay() || !isUnsent(thrown) || failed !== currentWay()) return;
      const other = failed === "direct" ? "relayed" : "direct";
      await (this.#probe ??= this.#takeIfItAnswers(other, channelOf(other)).finally(() => (this.#probe = undefined)));
    };
    return {
      address: options.address,
      get isLocal() {
        return channelOf(currentWay()).isLocal ?? false;
      },
      async unary(method, request, call) {
        const way = currentWay();
        try {
          return await channelOf(way).unary(method, request, call);
        } catch (thrown) {
          await reconsider(way, thrown);
          if (!isUnsent(thrown) || way === currentWay()) throw thrown;
          return channelOf(currentWay()).unary(method, request, call);
        }
      },
      async *serverStream(method, request, call) {
        const way = currentWay();
        try {
          yield* channelOf(way).serverStream(method, request, call);
        } catch (thrown) {
          await reconsider(way, thrown);
          if (!isUnsent(thrown) || way === currentWay()) throw thrown;
          yield* channelOf(currentWay()).serverStream(method, request, call);
        }
      },
      duplex(method, call) {
        const way = currentWay();
        const stream = channelOf(way).duplex(method, call);
        const onEnd = stream.onEnd.bind(stream);
        // The caller opens the next stream itself.
        stream.onEnd = (listener) =>
          onEnd((error) => {
            if (error) void reconsider(way, error);
            listener(error);
          });
        return stream;
      },
      close() {
        isClosed = true;
        for (const channel of channels.values()) channel.close();
      },
    };
  }

  /** Guesses at first, since a firewall lets an attempt at a wrong address wait for seconds. */
  #wayTo(address: string): Way {
    const relay = this.#relay();
    if (!relay) return "direct";
    if (this.#way) return this.#way;
    const { host } = splitAddress(address);
    const isOwnAddress = relay.address.replace(/^localhost:/, "127.0.0.1:") === addressOf(host, relay.ownPort);
    return (this.#way = isOwnAddress || host === hostname().toLowerCase() ? "direct" : "relayed");
  }

  async #takeIfItAnswers(way: Way, channel: Channel): Promise<void> {
    try {
      await channel.unary(MaintenanceServiceService.checkHealth, {}, { timeoutMs: probeTimeoutMs });
    } catch (thrown) {
      // A refusal is an answer too.
      if (QuorumError.from(thrown).code !== "permission_denied") return;
    }
    this.#way = way;
  }
}

function isUnsent(thrown: unknown): boolean {
  const { code, details } = QuorumError.from(thrown);
  return code === "unavailable" && details.mayHaveRun === false;
}
