/** Bounds the list of addresses in the advice. */
const nodesMax = 100;

/**
 * DataNodes of another cluster that have tried to join. While this cluster has no layout, the likely cause is that this
 * is their SuperNode, which has lost its store and started a new cluster.
 */
export class ForeignNodes {
  /** The cluster id of each foreign node, by the node's address. */
  readonly #clusters = new Map<string, string>();

  noteRefused(address: string, clusterId: string): void {
    if (this.#clusters.size < nodesMax) this.#clusters.set(address, clusterId);
  }

  /** Records that the node at this address has now joined with another store. */
  noteAdmitted(address: string): void {
    this.#clusters.delete(address);
  }

  /** Advice about the nodes of the first foreign cluster that was seen; undefined if there are none. */
  get advice(): string | undefined {
    const [clusterId] = this.#clusters.values();
    if (clusterId === undefined) return undefined;
    const addresses = [...this.#clusters].filter(([, cluster]) => cluster === clusterId).map(([address]) => address);
    const [noun, belong] = addresses.length === 1 ? ["DataNode", "belongs"] : ["DataNodes", "belong"];
    return (
      `${addresses.length} other ${noun} ${belong} to cluster ${clusterId.slice(0, 80)}; if this should be their SuperNode and ` +
      `has lost its store, start it with an empty --data-dir and --reseed-from ${addresses.join(",")}`
    );
  }
}
