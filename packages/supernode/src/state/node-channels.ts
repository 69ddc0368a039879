import type { CallOptions, Channel, Method, Network } from "@quorumfs/core";
import { ControlServiceService, type RelayToDataNodeRequest } from "@quorumfs/proto";
import type { Member } from "../cluster/member.js";
import { peerConnection } from "../group/peers.js";

export interface NodeChannelsOptions {
  readonly network: Network;
  readonly clusterId: () => string;
  readonly version: string;
  readonly hasTls: boolean;
}

type Target = Pick<Member, "id" | "address" | "certificateId">;

/** A SuperNode's channels to the DataNodes. They stay open, since calls often come in series. */
export class NodeChannels {
  readonly #options: NodeChannelsOptions;
  readonly #direct = new Map<number, { readonly channel: Channel; readonly certificateId: string }>();
  readonly #followers = new Map<string, Channel>();

  constructor(options: NodeChannelsOptions) {
    this.#options = options;
  }

  to({ id, address, certificateId }: Target): Pick<Channel, "unary"> {
    const { network, clusterId, version } = this.#options;
    const existing = this.#direct.get(id);
    if (existing?.channel.address === address && existing.certificateId === certificateId) return existing.channel;
    existing?.channel.close();
    const server = certificateId === "" ? undefined : ({ role: "datanode", id: certificateId } as const);
    // Node number 0 identifies the SuperNode, which reads but does not vote.
    const identity = new Map([
      ["quorumfs-cluster", clusterId()],
      ["quorumfs-node", "0"],
      ["quorumfs-version", version],
    ]);
    const channel = network.connect({ address, purpose: "bulk", identity, server });
    this.#direct.set(id, { channel, certificateId });
    return channel;
  }

  /** Reaches a DataNode through the follower at this address. */
  through(address: string, node: number): Pick<Channel, "unary"> {
    const { network, hasTls } = this.#options;
    const channel = this.#followers.getOrInsertComputed(address, () =>
      network.connect({ ...peerConnection(hasTls), address }),
    );
    return {
      async unary(method, request, options) {
        const forwarded = { node, path: method.path, message: method.requestSerialize(request) };
        const { message } = await channel.unary(ControlServiceService.relayToDataNode, forwarded, options);
        return method.responseDeserialize(message);
      },
    };
  }

  /** The follower's part of {@link through}. */
  passOn(target: Target, { path, message }: RelayToDataNodeRequest, options: CallOptions): Promise<Uint8Array> {
    const same = (bytes: Uint8Array) => bytes;
    const method: Method<Uint8Array, Uint8Array> = {
      path,
      requestStream: false,
      responseStream: false,
      requestSerialize: same,
      requestDeserialize: same,
      responseSerialize: same,
      responseDeserialize: same,
    };
    return this.to(target).unary(method, message, options);
  }

  /** Idempotent. */
  close(): void {
    for (const { channel } of this.#direct.values()) channel.close();
    for (const channel of this.#followers.values()) channel.close();
    this.#direct.clear();
    this.#followers.clear();
  }
}
