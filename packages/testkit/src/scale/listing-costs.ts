/** What listings cost in large clusters, and after many deletes. */
import { assert } from "@quorumfs/core";
import type { Cost } from "./cost.js";
import { GeneratedBucket, type GeneratedState, type ListingOptions } from "./generated-bucket.js";

type Files = readonly (readonly [string, GeneratedState])[];

const deletedKeys = 50_000;
const roundsMax = 50;
const basis = "count, generated store";

export const listingCosts: readonly Cost[] = [
  rowsOfPage({ nodes: 3, goal: 2_004 }),
  rowsOfPage({ nodes: 48, goal: 6_000 }),
  rowsOfPage({ nodes: 400, goal: 12_000 }),
  {
    name: "rows for 1,000 folders of 100 keys, 48 nodes",
    basis,
    goal: undefined,
    measure: async () => {
      const files = generate(110_000, "live", (index) => `${digits(Math.floor(index / 100))}/${digits(index)}`);
      return (await listAsS3({ nodes: 48, files, maxKeys: 1000, delimiter: "/" })).rows;
    },
  },
  roundsOverDeleted("tombstones", { nodes: 3, state: "deleted" }),
  roundsOverDeleted("tombstones", { nodes: 48, state: "deleted" }),
  roundsOverDeleted("tombstones", { nodes: 400, state: "deleted" }),
  roundsOverDeleted("tombstones, with a delimiter", { nodes: 3, state: "deleted", delimiter: "/" }),
  roundsOverDeleted("delete markers", { nodes: 3, state: "marked" }),
  roundsOverDeleted("delete markers, with a delimiter", { nodes: 3, state: "marked", delimiter: "/" }),
  roundsOverDeleted("purged keys, listing versions", { nodes: 3, state: "purged", versions: true }),
];

function rowsOfPage({ nodes, goal }: { readonly nodes: number; readonly goal: number }): Cost {
  return {
    name: `rows for 1,000 keys, ${nodes} nodes`,
    basis,
    goal,
    // Enough keys that no node runs out of rows before its limit.
    measure: async () => (await listAsS3({ nodes, files: generate(20_000, "live"), maxKeys: 1000 })).rows,
  };
}

function roundsOverDeleted(
  what: string,
  { state, ...options }: Pick<S3Listing, "nodes" | "delimiter" | "versions"> & { readonly state: GeneratedState },
): Cost {
  return {
    name: `rounds for max-keys=1 over 50,000 ${what}, ${options.nodes} nodes`,
    basis,
    goal: roundsMax,
    measure: async () => {
      const files: Files = [["a", "live"], ...generate(deletedKeys, state), ["z", "live"]];
      return (await listAsS3({ ...options, files, maxKeys: 1 })).rounds;
    },
  };
}

interface S3Listing extends Pick<ListingOptions, "delimiter" | "versions"> {
  readonly nodes: number;
  readonly files: Files;
  readonly maxKeys: number;
}

/** The gateway reads one more item than it returns, to learn whether the listing is truncated. */
async function listAsS3({ nodes, files, maxKeys, ...options }: S3Listing) {
  const bucket = new GeneratedBucket({ weights: new Array<number>(nodes).fill(1), files });
  const listing = await bucket.list({ ...options, pageSize: maxKeys + 1, count: maxKeys + 1 });
  assert(listing.paths.length > maxKeys, "the listing must find the live files");
  assert(listing.reads === 0, "replicas that agree must make reads of single files unnecessary");
  return listing;
}

function generate(count: number, state: GeneratedState, pathOf = (index: number) => `photos/${digits(index)}`): Files {
  return Array.from({ length: count }, (_, index) => [pathOf(index), state]);
}

function digits(index: number): string {
  return String(index).padStart(6, "0");
}
