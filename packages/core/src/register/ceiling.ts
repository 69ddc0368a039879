/**
 * How a replica with a damaged record of a file gets back to voting (PROTOCOL.md, "Damaged records").
 *
 * The replica has forgotten its promises and votes. Answering "no record" would break those promises and lose values
 * that it helped to choose, so it abstains: to the others it looks like a replica whose messages are lost. It may still
 * take an ACCEPT at a ballot above all that it ever promised or voted for, because its state after such an ACCEPT(b, v,
 * next) does not depend on its state before: promised max(b, next), accepted b, value v. From then on it cannot be told
 * from a replica that forgot nothing, so the proof for a protocol with lost messages still applies. Quorums do not
 * change, and the replica needs no knowledge of the others.
 *
 * That bound must be known for certain. A DataNode therefore keeps one number for all its files, the *ceiling*: no
 * ballot that it has promised, voted for or kept as a floor has a higher counter. The ceiling is raised in the same
 * commit as the promise that needs it, and in large steps, so that few promises need to raise it. It is stored apart
 * from the records, so damage to a record does not affect it. If it is lost too, the replica keeps abstaining.
 *
 * A repair is thus an identity round that starts above the ceiling. It needs a full quorum of promises from the other
 * replicas, so repair is impossible if W = 1, where the lost vote may have been the only one, and if R = N > 2. If the
 * others hold nothing, the round writes a tombstone: returning to "no record" would mean forgetting again, and need its own proof.
 * W = N is no obstacle, because the repairing vote counts like any other.
 *
 * Other damage is simpler. Content has its own checksum; a replica that has lost it keeps voting, and an identity round
 * brings it a copy. A lost promise beside an intact record is replaced by the highest that the ceiling allows, and a
 * lost floor by the ceiling itself. Both only make the replica refuse more than it must.
 *
 * Rejected alternative: two identity rounds whose ballots are so far apart that no forgotten promise could lie beyond
 * the gap. That needs no ceiling, but it relies on an assumed bound, and each repair would use up the margin.
 */
import type { Ballot } from "./ballot.js";

/**
 * A ceiling is a multiple of this. Each repair raises its file's counter above the ceiling (users see a jump in the
 * version), and so raises the ceiling by one stride. The stride is small enough that millions of repairs fit within
 * `counterJumpMax`, and large enough that even the busiest file rarely has to write a new ceiling.
 */
export const ceilingStride = 64;

/** The ceiling for a replica that promises `counter`. */
export function ceilingFor(counter: number): number {
  return Math.ceil(counter / ceilingStride) * ceilingStride;
}

/** The highest ballot under a ceiling, which replaces an unreadable promise. No coordinator ever proposes with it. */
export function highestUnder(ceiling: number): Ballot {
  return { counter: ceiling, node: 0xffff_ffff, incarnation: 0xffff_ffff };
}
