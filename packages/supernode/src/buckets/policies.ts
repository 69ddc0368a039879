/**
 * The policies of all buckets, compiled for this SuperNode's callers, and as documents for the DataNodes. Gateways
 * fetch them with the other settings instead.
 */
import {
  type AccessDocument,
  type BucketPolicyDocument,
  type BucketSettings,
  type CancelSignal,
  compileBucketDocument,
  isOpenToAnonymous,
  mayInCluster,
  noPolicy,
  type Policy,
  policyAtSite,
  type Principal,
  QuorumError,
} from "@quorumfs/core";
import type { Bucket } from "@quorumfs/proto";
import type { AccessState } from "../access/access-state.js";
import type { ClusterState } from "../cluster/cluster-state.js";

/** Every DataNode keeps all of them in memory, and stores them in one row. */
const bytesMax = 16 * 1024 * 1024;
/** Kept for operators, so that they can always close a bucket: fifty policies of the largest size. */
const reserveBytes = 1024 * 1024;

interface Entry {
  readonly document: AccessDocument;
  readonly statements: Policy;
  readonly isOpen: boolean;
}

export class BucketPolicies {
  readonly #state: ClusterState;
  readonly #access: AccessState;
  /** By {@link keyOf}. */
  #entries = new Map<string, Entry>();
  /** A policy that is being stored, and that a view may name at any moment. */
  #next: readonly [key: string, entry: Entry] | undefined;

  constructor(options: {
    readonly state: ClusterState;
    readonly access: AccessState;
    readonly settingsOf: (bucket: Bucket) => BucketSettings;
  }) {
    this.#state = options.state;
    this.#access = options.access;
    for (const bucket of options.state.buckets) {
      if (bucket.policy) this.#entries.set(keyOf(bucket), entryOf(bucket, options.settingsOf(bucket)));
    }
    this.#publish();
  }

  bucketPolicy(name: string): Policy {
    const bucket = this.#state.bucket(name);
    return policyAtSite(bucket, (bucket?.policy && this.#entryOf(bucket)?.statements) ?? noPolicy);
  }

  hasPublicBucket(): boolean {
    return [...this.#entries.values()].some(({ isOpen }) => isOpen);
  }

  /**
   * Runs the commit that gives a bucket these settings. Call only while holding the `changes` lock.
   *
   * @throws QuorumError `resource_exhausted`
   */
  async store(
    {
      bucket,
      settings,
      by,
    }: { readonly bucket: Bucket; readonly settings: BucketSettings; readonly by: Principal | undefined },
    commit: () => Promise<void>,
  ): Promise<void> {
    if (bucket.policy && !this.#entries.has(keyOf(bucket))) {
      const entry = entryOf(bucket, settings);
      const before = [...this.#entries.values()];
      const bytes = bytesOf([...before.filter(({ document }) => document.name !== entry.document.name), entry]);
      if (bytes > bytesOf(before) && bytes > bytesMax - (mayInCluster(by, "operate") ? 0 : reserveBytes)) {
        const message =
          "the policies of all buckets can have 16 MiB together, and the last MiB is kept for operators at the command line; use named policies for groups instead";
        throw new QuorumError({ code: "resource_exhausted", message });
      }
      this.#next = [keyOf(bucket), entry];
    }
    try {
      await commit();
    } finally {
      this.#publish();
      this.#next = undefined;
    }
  }

  /** Drops the policies of buckets that are deleted. */
  async follow(stopping: CancelSignal): Promise<void> {
    while (!stopping.aborted) {
      await this.#state.changed.next(stopping);
      if (this.#entries.size > 0) this.#publish();
    }
  }

  #entryOf(bucket: Bucket): Entry | undefined {
    const key = keyOf(bucket);
    return this.#next?.[0] === key ? this.#next[1] : this.#entries.get(key);
  }

  #publish(): void {
    this.#entries = new Map(
      this.#state.buckets.flatMap((bucket) => {
        const entry = bucket.policy && this.#entryOf(bucket);
        return entry ? [[keyOf(bucket), entry]] : [];
      }),
    );
    const documents = Array.from(this.#entries.values(), ({ document }) => document);
    const before = this.#access.bucketPolicies;
    const isSame = before.length === documents.length && before.every((one, index) => one === documents[index]);
    if (!isSame) this.#access.bucketPolicies = documents;
  }
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((bytes, { document }) => bytes + document.text.length, 0);
}

function keyOf({ id, policy }: Bucket): string {
  return `${id}/${policy?.revision}`;
}

function entryOf({ id, name, policy: state }: Bucket, { policy, publicAccessBlock }: BucketSettings): Entry {
  const restrictsPublic = publicAccessBlock?.restrictPublicBuckets;
  const content: BucketPolicyDocument = { revision: state?.revision ?? 0, name, policy, restrictsPublic };
  return {
    document: { kind: "bucket", name: String(id), text: JSON.stringify(content) },
    statements: compileBucketDocument(content).statements,
    isOpen: isOpenToAnonymous(content),
  };
}
