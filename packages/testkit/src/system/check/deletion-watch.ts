/**
 * Checks at every deletion that no wanted file loses its last copy. It looks at the disks and the votes, so it fails at
 * the moment of the mistake, also while the cluster cannot be asked.
 */
import { Buffer } from "node:buffer";
import type { Archive, ArchivedFile } from "../../archive.js";
import type { SimulatedCluster } from "../cluster/simulated-cluster.js";
import { acceptsIn } from "./ballot-watch.js";

const bucketIdBytes = 4;

export class DeletionWatch {
  /** The number of deletions that were checked. */
  deletions = 0;
  readonly #cluster: SimulatedCluster;
  readonly #archive: Archive;

  constructor(cluster: SimulatedCluster, archive: Archive) {
    this.#cluster = cluster;
    this.#archive = archive;
    for (const { volume, machine } of cluster.dataNodes) {
      volume.onDestroyed = ({ bytes }) =>
        this.#check(pieceIn(bytes).path, `${machine.name} has deleted the content`, (file) => this.#hasContent(file));
      volume.onRowRemoved = (table, key) => {
        if (table !== "records") return;
        this.#check(key.slice(bucketIdBytes), `${machine.name} has deleted the last record`, () =>
          this.#hasRecord(key),
        );
      };
    }
  }

  /** Takes every message on the network. */
  observe(route: string, message: unknown): void {
    for (const { path, value } of acceptsIn(route, message)) {
      if (value.kind !== "live") this.#check(path, "a DataNode proposes the deletion", () => false);
    }
  }

  #check(path: string, deed: string, survives: (file: ArchivedFile) => boolean): void {
    this.deletions += 1;
    const file = this.#archive.wanted.get(path);
    if (file && !survives(file)) this.#cluster.world.fail(new Error(`${deed} of ${file.bucket}/${path}`));
  }

  #hasRecord(key: string): boolean {
    return this.#cluster.dataNodes.some(({ volume }) => volume.rows("records").get(Buffer.from(key, "latin1")));
  }

  /** An archived file has at most one chunk, and one scheme. */
  #hasContent({ path }: ArchivedFile): boolean {
    const pieces = this.#cluster.dataNodes
      .flatMap(({ volume }) => [...volume.files.values()].map(pieceIn))
      .filter((piece) => piece.path === path);
    const distinct = new Set(pieces.map(({ number }) => number)).size;
    return pieces.some(({ needed }) => distinct >= needed);
  }
}

/**
 * Decodes a chunk file's footer independently of the DataNode's code. Its last 28 bytes have the length of the key,
 * which stands before them: bucket, path, NUL, upload id (16), index (4), and for a shard its k, m and number.
 */
function pieceIn(file: Buffer): { readonly path: string; readonly needed: number; readonly number: number } {
  const keyEnd = file.length - 28;
  const key = file.subarray(keyEnd - file.readUInt32LE(keyEnd + 8), keyEnd);
  const pathEnd = key.indexOf(0, bucketIdBytes);
  const [needed = 1, , number = 0] = key.subarray(pathEnd + 21);
  return { path: key.toString("utf8", bucketIdBytes, pathEnd), needed, number };
}
