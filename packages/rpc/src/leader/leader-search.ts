import {
  type CancelSignal,
  CancelSource,
  type Clock,
  graceMs,
  ongoingGraceMs,
  pause,
  QuorumError,
} from "@quorumfs/core";
import type { FindLeaderResponse } from "@quorumfs/proto";

/** How long only the likely leader is asked, and so how long it can delay the search. A process that stalls adds to it. */
const headStartMs = 100;
/** Leaving a follower ends the calls that go through it, so a slow answer is no reason yet. */
const forwardingHeadStartMs = 1000;
const pollEveryMs = 100;
/** On overloaded machines, the polls of all callers would hold up the election that they wait for. */
const pollDelayMsMax = 900;
/**
 * A follower's offer to forward is taken when it has been made this often while the leader was silent. Unlike a
 * timeout, a count does not run out while this process is paused.
 */
const offersMin = 10;
/** Several times as long as a leader failover. */
const searchTimeoutMs = 4000;

export interface FoundLeader {
  readonly address: string;
  /** Identifies the leader's term, whichever address it was reached at. */
  readonly term: string;
  /** Set if `address` is that of a follower, which passes calls on to the leader. */
  readonly isForwarded?: true;
}

export interface LeaderSearchOptions {
  readonly likelyLeader: FoundLeader;
  /** The addresses to poll. The list may grow with each answer. */
  readonly addresses: () => readonly string[];
  readonly query: (address: string, signal: CancelSignal) => Promise<FindLeaderResponse>;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/**
 * Polls all SuperNodes until one says that it is the leader, or keeps offering to forward to a leader that does not
 * answer.
 *
 * @throws QuorumError `unavailable` at once if none can be reached, and after some seconds if none leads;
 * `permission_denied`
 */
export async function searchLeader(options: LeaderSearchOptions): Promise<FoundLeader> {
  const { likelyLeader, addresses, query, clock } = options;
  const signal = new CancelSource();
  const outcomes = new Map<string, QuorumError | "pending" | "follower">();
  const rejoining = new Map<string, FindLeaderResponse>();
  const end = (): void => signal.abort(undefined);
  let leader: FoundLeader | undefined;

  const pollOthers = (): void => {
    for (const address of addresses()) if (!outcomes.has(address)) void poll(address);
  };
  const poll = async (address: string): Promise<void> => {
    outcomes.set(address, "pending");
    let offers = 0;
    while (!signal.aborted) {
      const answer = await query(address, signal).catch((thrown: unknown) => QuorumError.from(thrown));
      if (signal.aborted) return;
      const found = leaderIn(answer, address);
      offers = found ? offers + 1 : 0;
      const isInUse = address === likelyLeader.address && found?.term === likelyLeader.term;
      if (!found?.isForwarded || isInUse || offers >= offersMin) leader = found;
      if (leader) return end();
      outcomes.set(address, answer instanceof QuorumError ? answer : "follower");
      if (!(answer instanceof QuorumError) && answer.rejoining) rejoining.set(address, answer);
      pollOthers();
      if ([...outcomes.values()].every((outcome) => outcome instanceof QuorumError)) return end();
      await pause(clock, pollEveryMs + (found ? 0 : Math.min(graceMs(clock), pollDelayMsMax)), signal);
    }
  };

  options.signal.addEventListener("abort", end);
  const cancelHeadStart = clock.after(
    likelyLeader.isForwarded ? forwardingHeadStartMs : headStartMs + Math.min(ongoingGraceMs(clock), pollDelayMsMax),
    pollOthers,
  );
  void poll(likelyLeader.address);
  await pause(clock, searchTimeoutMs + graceMs(clock), signal);
  end();
  cancelHeadStart();
  options.signal.removeEventListener("abort", end);
  if (leader) return leader;
  const errors = [...outcomes.values()].filter((outcome) => outcome instanceof QuorumError);
  const followers = [...outcomes.keys()].filter((address) => outcomes.get(address) === "follower");
  throw (
    errors.find(({ code }) => code === "permission_denied") ?? noLeaderError(followers, adviceFor(rejoining), errors[0])
  );
}

function leaderIn(answer: FindLeaderResponse | QuorumError, address: string): FoundLeader | undefined {
  if (answer instanceof QuorumError) return undefined;
  const { leads, term, relayedTerm, superNodes } = answer;
  if (leads) return { address, term: `${superNodes?.generation}.${term}` };
  return relayedTerm ? { address, term: `${superNodes?.generation}.${relayedTerm}`, isForwarded: true } : undefined;
}

function adviceFor(rejoining: ReadonlyMap<string, FindLeaderResponse>): string {
  const group = [...rejoining.values()][0]?.superNodes;
  if (!group || rejoining.size * 2 < group.addresses.length)
    return "a majority of them must be running and able to reach each other";
  return (
    `those at ${[...rejoining.keys()].join(", ")} were restored from old copies and have lost their votes; restart ` +
    `another one with --generation ${group.generation + 1} and --reseed-from with the addresses of all DataNodes`
  );
}

function noLeaderError(followers: readonly string[], advice: string, cause: QuorumError | undefined): QuorumError {
  if (followers.length === 0) {
    const message = cause?.message ?? "no SuperNode has answered in time";
    return new QuorumError({ code: "unavailable", message, details: { mayHaveRun: false }, cause });
  }
  const message = `the SuperNodes have no leader (reached ${followers.join(", ")}); ${advice}`;
  return new QuorumError({ code: "unavailable", message, details: { mayHaveRun: false, notLeader: true }, cause });
}
