import type { NodeId } from "@quorumfs/core";
import type { Placement } from "@quorumfs/proto";

/** A placement says which nodes hold a file. Many files share one, so a page lists each placement only once. */

interface FilePlacement {
  /** The nodes that hold the newest version. */
  readonly holders: readonly NodeId[];
  /** The nodes that hold an older version, or a damaged record. */
  readonly behind: readonly NodeId[];
}

/** The distinct placements of a page, and for each file the index of its placement. */
export class Placements {
  readonly #list: Placement[] = [];
  readonly #indexes: number[] = [];
  readonly #byKey = new Map<string, number>();

  add(placement: FilePlacement): void {
    const key = `${placement.holders.join()}|${placement.behind.join()}`;
    const index = this.#byKey.getOrInsertComputed(
      key,
      () => this.#list.push({ holders: [...placement.holders], behind: [...placement.behind] }) - 1,
    );
    this.#indexes.push(index);
  }

  get list(): Placement[] {
    return this.#list;
  }

  /** For `FilePage.placement_of`: each file's index into `list`, in 16 bits. Empty if all files share a placement. */
  encoded(): Uint8Array {
    if (this.#list.length <= 1) return new Uint8Array(0);
    const view = new DataView(new ArrayBuffer(this.#indexes.length * 2));
    for (const [file, index] of this.#indexes.entries()) view.setUint16(file * 2, index, true);
    return new Uint8Array(view.buffer);
  }
}
