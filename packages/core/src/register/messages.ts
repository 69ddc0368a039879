import type { ErrorCode } from "../errors.js";
import type { Ballot } from "./ballot.js";
import type { Value } from "./value.js";

/**
 * What a coordinator asks a replica about one file. The envelope names the file and the layout. PROTOCOL.md defines the
 * terms, such as mark, ring and floor.
 */
export type ReplicaRequest =
  | { readonly kind: "read"; readonly withContent: boolean }
  | {
      readonly kind: "prepare";
      readonly ballot: Ballot;
      /** The mutation does not depend on the current value, and may replace one that the only replica has lost. */
      readonly replacesLost?: boolean | undefined;
    }
  | {
      readonly kind: "accept";
      readonly ballot: Ballot;
      readonly value: Value;
      /** A ballot that is promised along with the vote, so that this coordinator can skip its next PREPARE. */
      readonly next?: Ballot | undefined;
      /** When the mutation began, if the value may keep an earlier modification time. */
      readonly proposedAtMs?: number;
      /**
       * The previous value is known to be chosen, so all marks in this value's ring except the newest are chosen too.
       */
      readonly followsChosen?: boolean;
      /** CREATE: only the sender has promised the ballot so far, so a replica that has any record must refuse it. */
      readonly creates?: boolean;
      /** REPLACE: like CREATE, but for a replica whose value was accepted at exactly this ballot. */
      readonly replaces?: Ballot;
    }
  | { readonly kind: "commit"; readonly ballot: Ballot }
  | { readonly kind: "erase"; readonly ballot: Ballot };

/** A replica's state of a file, as reported to a coordinator. */
export interface ReplicaState {
  readonly kind: "state";
  /** The ballot at which the replica accepted its value; zero if it has no value. */
  readonly accepted: Ballot;
  readonly value: Value | undefined;
  /** Highest ballot that the replica knows to be chosen: a hint that saves rounds, zero if it knows none. */
  readonly committed: Ballot;
  /** If the replica has no record of the file, it refuses ballots whose counter is at or below this. */
  readonly floor: number;
  /**
   * The highest counter of any version of this file that the replica may have erased. If absent, it knows only the
   * floor, which any file of the partition may have raised.
   */
  readonly erased?: number | undefined;
}

export type ReplicaReply =
  /** Answer to a read, and to a prepare that was promised. */
  | ReplicaState
  /** Answer to an accept that was voted for, and to commit and erase. */
  | { readonly kind: "ok" }
  /** The replica has promised `promised` to another coordinator, or its floor forbids the ballot. */
  | { readonly kind: "nack"; readonly promised: Ballot; readonly floor: number }
  /** The replica's record is damaged: it abstains, and says nothing about the file. */
  | { readonly kind: "corrupt" }
  /** The coordinator's layout is older than the replica's for this partition. */
  | { readonly kind: "stale_layout"; readonly layout: number }
  /** The request itself is invalid, or the replica cannot serve it now. */
  | { readonly kind: "refused"; readonly code: ErrorCode; readonly reason: string };

/** A human-readable reason why a reply does not count as a vote. */
export function reasonOf(reply: ReplicaReply): string {
  switch (reply.kind) {
    case "refused":
      return reply.reason;
    case "corrupt":
      return "its record is damaged";
    case "nack":
      return `promised ballot ${reply.promised.counter} to another coordinator`;
    case "stale_layout":
      return `follows layout ${reply.layout}`;
    case "state":
    case "ok":
      return "answered";
  }
}
