/** The types that this release has added to its public interface. */
export type { ListingGap, StatOptions } from "@quorumfs/client";
