import { bucketId, notFound, type Route, unaryRoute, unavailable } from "@quorumfs/core";
import { AdminServiceService } from "@quorumfs/proto";
import type { ClusterStore } from "./cluster-store.js";
import type { BucketView, ClusterView } from "./cluster-view.js";

/** Looks up buckets by name, in the local view or at the SuperNode. */
export class Buckets {
  readonly #store: ClusterStore;
  readonly #refresh: () => Promise<void>;
  /** Lets a gateway that is cut off from the SuperNode find out whether a bucket or its settings have changed. */
  readonly route: Route = unaryRoute(AdminServiceService.getBucket, async ({ name }) => {
    const { view } = this.#store;
    const bucket = view.bucketMessage(name);
    if (bucket && !view.isOverruled) return { bucket, replicas: view.replicas };
    throw notFound(`this DataNode knows no bucket ${JSON.stringify(name)}`);
  });

  constructor(options: { readonly store: ClusterStore; readonly refresh: () => Promise<void> }) {
    this.#store = options.store;
    this.#refresh = options.refresh;
  }

  /** Finds nothing in an overruled view, where a name may stand for another bucket, or a bucket lack its lock. */
  named(name: string): BucketView | undefined {
    const { view } = this.#store;
    return view.isOverruled ? undefined : view.bucketNamed(name);
  }

  /**
   * Asks the SuperNode about a locally unknown bucket, which another client may have just created.
   *
   * @throws QuorumError `not_found`; `unavailable` when no SuperNode answers
   */
  async lookUp(name: string): Promise<BucketView> {
    await this.#refresh();
    const bucket = this.named(name);
    if (bucket) return bucket;
    const { forming, isOverruled } = this.#store.view;
    if (isOverruled) {
      throw unavailable("this DataNode follows a SuperNode whose store is out of date; run quorumfs supernode reseed");
    }
    if (forming !== undefined) throw unavailable(forming);
    throw notFound(`bucket ${JSON.stringify(name)} does not exist; create it with: quorumfs bucket create ${name}`);
  }
}

/** A bucket's name for a report, or its id if it has none. The id may come from a damaged key. */
export function bucketLabel(view: Pick<ClusterView, "buckets">, id: number): string {
  return (id === 0 ? undefined : view.buckets.get(bucketId(id))?.name) ?? `#${id}`;
}
