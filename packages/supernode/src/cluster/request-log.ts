import { type Disk, invalidArgument, type Log } from "@quorumfs/core";
import { LRUCache } from "lru-cache";
import type { ClusterState } from "./cluster-state.js";
import type { ControlChange } from "./control-store.js";
import { RowQueue } from "./row-queue.js";

const idBytes = 16;
/** This is more changes than the SuperNodes can commit in the few seconds during which a client retries a request. */
const rowsMax = 10_000;

/** Remembers which requests have taken effect, so that a client can safely retry one after a change of leader. */
export class RequestLog {
  readonly #state: ClusterState;
  readonly #rows: RowQueue;
  /** The ids of the requests whose changes are durable. */
  readonly #done = new LRUCache<string, true>({ max: rowsMax });

  constructor(options: { readonly state: ClusterState; readonly disk: Disk; readonly log: Log }) {
    this.#state = options.state;
    this.#rows = new RowQueue({ ...options, table: "requests", rowsMax, bytesMax: rowsMax * idBytes });
    for (const id of this.#rows.values) this.#done.set(id.toHex(), true);
  }

  /** @throws QuorumError `invalid_argument` */
  isDone(requestId: Uint8Array | undefined): boolean {
    if (requestId && requestId.length !== idBytes) throw invalidArgument(`a request id must be ${idBytes} bytes long`);
    return requestId !== undefined && this.#done.has(requestId.toHex());
  }

  /** Stores the change and the ids of its requests in one commit. */
  async apply(change: ControlChange, ...requestIds: readonly (Uint8Array | undefined)[]): Promise<void> {
    const ids = requestIds.filter((id) => id !== undefined);
    await this.#state.apply(
      change,
      ids.flatMap((id) => this.#rows.add(Buffer.from(id))),
    );
    for (const requestId of ids) this.#done.set(requestId.toHex(), true);
  }
}
