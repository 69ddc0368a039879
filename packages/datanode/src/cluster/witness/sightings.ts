import { type Disk, type Log, type NodeId, noop, QuorumError } from "@quorumfs/core";
import { StorePosition } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";

/** The last position at which this node has seen each peer's store. Durable. */
export class Sightings {
  readonly #disk: Disk;
  readonly #log: Log;
  readonly #table: SealedTable;
  /** May be ahead of the disk. */
  readonly #positions = new Map<NodeId, StorePosition | undefined>();

  constructor({ disk, log }: { readonly disk: Disk; readonly log: Log }) {
    this.#disk = disk;
    this.#log = log;
    this.#table = new SealedTable(disk.table("node"));
  }

  of(node: NodeId): StorePosition | undefined {
    if (!this.#positions.has(node)) this.#positions.set(node, this.#read(node));
    return this.#positions.get(node);
  }

  /** Whether a position belongs to the run that was seen last, or is the first one. */
  isSameRun(node: NodeId, { runId }: StorePosition): boolean {
    const seen = this.of(node);
    return !seen || Buffer.compare(seen.runId, runId) === 0;
  }

  /** Whether this is the very position that was seen last. */
  isLatest(node: NodeId, position: StorePosition | undefined): boolean {
    return position !== undefined && this.isSameRun(node, position) && position.commits === this.of(node)?.commits;
  }

  /** Stores the position, unless a later one is known. */
  note(node: NodeId, position: StorePosition): void {
    const seen = this.of(node);
    if (seen && this.isSameRun(node, position) && position.commits <= seen.commits) return;
    this.#positions.set(node, position);
    // A disk failure stops this node anyway.
    this.#disk.commit([this.#table.write(keyOf(node), StorePosition.encode(position).finish())]).catch(noop);
  }

  #read(node: NodeId): StorePosition | undefined {
    try {
      const row = this.#table.get(keyOf(node));
      return row && StorePosition.decode(row);
    } catch (thrown) {
      // The peer's next statement replaces the row.
      this.#log.error("witness.sighting-damaged", { peer: node, reason: QuorumError.from(thrown).message });
      return undefined;
    }
  }
}

function keyOf(node: NodeId): Uint8Array {
  return Buffer.from(`seen/${node}`);
}
