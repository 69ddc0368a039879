/**
 * The holder's side of PROTOCOL.md, "Receipts". A coordinator relies on a receipt without telling the holder, so the
 * holder notes who can verify it, and an abort has to ask them all.
 *
 * Keys exist in memory only. They change often, so that a node which has gone down soon stops holding up aborts.
 */
import type { Buffer } from "node:buffer";
import type { Clock, NodeId, Random } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import type { ReceiptKey } from "@quorumfs/proto";
import type { ChunkContent } from "../chunk.js";
import { uploadPartOf } from "../chunk-key.js";
import { keyIdBytes, receiptMemoryMs, signReceipt } from "./receipt.js";

const secretBytes = 32;

/** Asks a node to accept a receipt no more. Resolves to whether it is sure that it has not used it. Never fails. */
export type Withdraw = (node: NodeId, receipt: { readonly keyId: number; readonly serial: number }) => Promise<boolean>;

export interface ReceiptIssuerOptions {
  readonly self: () => number;
  /** See `ChunkIndex.newUploads`. */
  readonly newUploads: Set<string>;
  readonly validityMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

interface Key {
  readonly id: number;
  readonly secret: Uint8Array;
  readonly madeAtMs: number;
  nextSerial: number;
  /** The nodes that have asked for the key. The list is replaced, never changed. */
  users: readonly NodeId[];
}

/** A receipt that another node may accept. */
interface OpenReceipt {
  readonly keyId: number;
  readonly serial: number;
  readonly users: readonly NodeId[];
  readonly issuedAtMs: number;
}

export class ReceiptIssuer {
  readonly #options: ReceiptIssuerOptions;
  /** By the key of the upload, in Latin-1. */
  readonly #open = new Map<string, OpenReceipt>();
  #key: Key | undefined;

  constructor(options: ReceiptIssuerOptions) {
    this.#options = options;
  }

  /** Gives a coordinator the key, for the receipts that are issued from now on. */
  keyFor(node: NodeId): ReceiptKey {
    const key = this.#currentKey();
    if (!key.users.includes(node)) key.users = [...key.users, node];
    return { id: key.id, secret: key.secret, firstSerial: key.nextSerial };
  }

  /** Call it in the change that adds the first piece of an upload, and hand out the receipt once that is durable. */
  issue(piece: { readonly keyBytes: Buffer; readonly content: ChunkContent }): Uint8Array {
    const { self, clock } = this.#options;
    const key = this.#currentKey();
    const { id: keyId, nextSerial: serial, users } = key;
    key.nextSerial += 1;
    const name = uploadPartOf(piece.keyBytes).toString("latin1");
    if (users.length > 0) this.#open.set(name, { keyId, serial, users, issuedAtMs: clock.nowMs() });
    return signReceipt({ node: self(), keyId, serial }, piece, key.secret);
  }

  /** Whether a coordinator may have relied on the upload's receipt, or may yet. */
  isOpen(uploadName: string): boolean {
    return this.#open.has(uploadName);
  }

  /** Closes the upload's receipt, if all who can verify it promise that they have not used it and never will. */
  async withdraw(uploadKey: Buffer, withdraw: Withdraw): Promise<void> {
    const name = uploadKey.toString("latin1");
    const receipt = this.#open.get(name);
    if (!receipt || !this.#options.newUploads.has(name)) return;
    const answers = await Promise.all(receipt.users.map((node) => withdraw(node, receipt)));
    // The upload may have been aborted and sent again meanwhile.
    if (answers.every(Boolean) && this.#open.get(name) === receipt) this.#open.delete(name);
  }

  /** Forgets the receipts of uploads that are no longer abortable. An old receipt counts as used. */
  forgetOld(): void {
    const { newUploads, clock } = this.#options;
    const oldBeforeMs = clock.nowMs() - receiptMemoryMs;
    for (const [name, { issuedAtMs }] of this.#open) {
      if (issuedAtMs < oldBeforeMs) newUploads.delete(name);
      if (!newUploads.has(name)) this.#open.delete(name);
    }
  }

  #currentKey(): Key {
    const { validityMs, clock, random } = this.#options;
    const nowMs = clock.nowMs();
    // Its users may still accept the last receipts for a third of the time.
    if (this.#key && nowMs - this.#key.madeAtMs <= (validityMs * 2) / 3) return this.#key;
    const id = asBuffer(random.bytes(keyIdBytes)).readUIntBE(0, keyIdBytes);
    return (this.#key = { id, secret: random.bytes(secretBytes), madeAtMs: nowMs, nextSerial: 0, users: [] });
  }
}
