/**
 * The coordinator's side of PROTOCOL.md, "Receipts". A receipt carries no time. It counts only if it was issued after
 * this node asked for the key, so its age is at most that of the question, which this node measures by its own clocks.
 */
import { timingSafeEqual } from "node:crypto";
import { type Clock, type NodeId, noop } from "@quorumfs/core";
import type { ReceiptKey, WithdrawReceiptRequest } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { PiecePeers } from "../../content/pieces/piece-peers.js";
import { type ChunkKey, chunkKeyBytes } from "../../store/chunks/chunk-key.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import { type Receipt, receiptMemoryMs, signReceipt } from "../../store/chunks/retention/receipt.js";

export interface ReceiptCheckOptions {
  readonly pieces: Pick<PiecePeers, "receiptKey" | "connectionTo">;
  readonly store: Pick<ClusterStore, "view">;
  readonly validityMs: number;
  readonly clock: Clock;
}

/** What held when this node asked for a key. */
interface Question {
  readonly nowMs: number;
  readonly wallMs: number;
  readonly layout: number | undefined;
  readonly connection: object | undefined;
  readonly voidings: number | undefined;
}

interface KnownKey extends ReceiptKey {
  readonly asked: Question;
  /** What has become of each receipt, by its serial number. */
  readonly spent: Map<number, "used" | "withdrawn">;
}

export class ReceiptCheck {
  readonly #options: ReceiptCheckOptions;
  /** By node, and then by id. */
  readonly #keys = new Map<NodeId, Map<number, KnownKey>>();
  readonly #beingAsked = new Set<NodeId>();
  /** How often each node has had its keys voided. */
  readonly #voidings = new Map<NodeId, number>();

  constructor(options: ReceiptCheckOptions) {
    this.#options = options;
  }

  /**
   * Whether `receipts` prove that the node has this piece, as its answer to StatChunks would. That uses the receipt up.
   * If the node's key is not known, it is fetched for later puts.
   */
  redeem(receipts: readonly Receipt[], node: NodeId, piece: ChunkKey, content: ChunkContent): boolean {
    const receipt = receipts.find((candidate) => candidate.node === node);
    if (!receipt) return false;
    const key = this.#keys.get(node)?.get(receipt.keyId);
    if (!key) this.#fetchKey(node);
    if (!key || !this.#stillHolds(node, key.asked)) return false;
    if (receipt.serial < key.firstSerial || key.spent.has(receipt.serial)) return false;
    const expected = signReceipt(receipt, { keyBytes: chunkKeyBytes(piece), content }, key.secret);
    if (!timingSafeEqual(expected, receipt.bytes)) return false;
    key.spent.set(receipt.serial, "used");
    return true;
  }

  /** Accepts a receipt of this node no more. @returns whether it is certain that it was never accepted here */
  withdraw(node: NodeId, { keyId, serial }: WithdrawReceiptRequest): boolean {
    const key = this.#keys.get(node)?.get(keyId);
    // An earlier run of this process may have had the key, too.
    if (!key || serial < key.firstSerial) return false;
    if (key.spent.get(serial) === "used") return false;
    key.spent.set(serial, "withdrawn");
    return true;
  }

  /** Accepts none of the receipts that this node has issued so far, not even under a key that is still on its way. */
  voidKeys(node: NodeId): void {
    this.#voidings.set(node, (this.#voidings.get(node) ?? 0) + 1);
  }

  #stillHolds(node: NodeId, asked: Question): boolean {
    const { pieces, store, validityMs, clock } = this.#options;
    if (this.#voidings.get(node) !== asked.voidings) return false;
    if (clock.nowMs() - asked.nowMs >= validityMs) return false;
    // The monotonic clock stands still while a machine is suspended.
    if (Math.abs(clock.wallMs() - asked.wallMs) >= validityMs) return false;
    return store.view.layout?.number === asked.layout && pieces.connectionTo(node) === asked.connection;
  }

  #fetchKey(node: NodeId): void {
    const { pieces, store, clock } = this.#options;
    const connection = pieces.connectionTo(node);
    if (!connection || this.#beingAsked.has(node)) return;
    const asked = {
      nowMs: clock.nowMs(),
      wallMs: clock.wallMs(),
      layout: store.view.layout?.number,
      connection,
      voidings: this.#voidings.get(node),
    };
    this.#beingAsked.add(node);
    void pieces
      .receiptKey(node)
      // Without the key, puts only have to ask the node.
      .then((key) => this.#remember(node, { ...key, asked, spent: new Map() }), noop)
      .finally(() => this.#beingAsked.delete(node));
  }

  #remember(node: NodeId, key: KnownKey): void {
    const keys = this.#keys.getOrInsertComputed(node, () => new Map<number, KnownKey>());
    if (!keys.has(key.id)) keys.set(key.id, key);
    // These were out of use before this question. So if a later one returns such a key, it is for later receipts only.
    for (const { id, asked } of keys.values()) if (key.asked.nowMs - asked.nowMs >= receiptMemoryMs) keys.delete(id);
  }
}
