import { type NodeId, QuorumError } from "@quorumfs/core";
import type { Member } from "./identity.js";

/** The part of a ballot that makes it unique to this node. */
export interface Proposer {
  readonly node: NodeId;
  readonly incarnation: number;
}

/** This node's identity. On its very first start it has no id until the SuperNode assigns one. */
export class LocalNode {
  /** How many times a process has started on this store, including this time. */
  readonly incarnation: number;
  /** Software version. */
  readonly version: string;
  /** The id in its certificate; empty if it has none and uses plaintext. */
  readonly certificateId: string;
  #member: Member | undefined;
  #proposer: Proposer | undefined;

  constructor(options: {
    readonly incarnation: number;
    readonly version: string;
    readonly member: Member | undefined;
    readonly certificateId?: string;
  }) {
    this.incarnation = options.incarnation;
    this.version = options.version;
    this.certificateId = options.certificateId ?? "";
    this.#member = options.member;
  }

  get member(): Member | undefined {
    return this.#member;
  }

  /** Adopts the cluster id and node id that the SuperNode assigned at the first Join. */
  setMember(member: Member): void {
    this.#member = member;
  }

  /** The identity used in this node's ballots. @throws QuorumError `unavailable` before the first Join */
  get proposer(): Proposer {
    return (this.#proposer ??= { node: this.id, incarnation: this.incarnation });
  }

  /** @throws QuorumError `unavailable` before the first Join */
  get id(): NodeId {
    return this.#expectMember().nodeId;
  }

  /** @throws QuorumError `unavailable` before the first Join */
  get clusterId(): string {
    return this.#expectMember().clusterId;
  }

  /** The headers that identify this node on every connection. */
  get identity(): ReadonlyMap<string, string> {
    const { clusterId, nodeId } = this.#member ?? { clusterId: "", nodeId: 0 };
    return new Map([
      ["quorumfs-cluster", clusterId],
      ["quorumfs-node", String(nodeId)],
      ["quorumfs-incarnation", String(this.incarnation)],
      ["quorumfs-version", this.version],
    ]);
  }

  #expectMember(): Member {
    if (this.#member) return this.#member;
    throw new QuorumError({ code: "unavailable", message: "this DataNode has not joined its cluster yet" });
  }
}
