import type { ScenarioName } from "../../../src/system/control/run-control.js";
import type { SourcePatch } from "../../patched-sources.js";

const patch = (file: string, find: string, replace: string): SourcePatch[] => [
  { file: `supernode/src/${file}`, find, replace },
];

/** A rule of the control register, the patch that removes it, a scenario, and the violation that must result. */
export const mutants: readonly (readonly [string, SourcePatch[], ScenarioName, RegExp])[] = [
  [
    "a candidate must hold the newest value",
    patch("group/voter.ts", "compareBallots(accepted, this.#state.accepted) < 0", "false"),
    "laggard",
    /lost|twice/,
  ],
  [
    "a delta is applied only to the value that it is based on",
    patch("group/voter.ts", "accept.base && !sameBallot(accept.base, accepted)", "false"),
    "laggard",
    /still forming|same state/,
  ],
  [
    "a write waits for a majority",
    patch("group/term.ts", "compareBallots(held, ballot) >= 0", "true"),
    "blackout",
    /lost|twice/,
  ],
  [
    "an answer waits until the events of its change are stored",
    patch("leader.ts", "if (term.group) await events.settled();", ""),
    "blackout",
    /event of a change was lost/,
  ],
  [
    "a majority confirms the leader before each call",
    patch("group/leader-gate.ts", "await term.confirm();\n    return", "return"),
    "sleeper",
    /outdated answer/,
  ],
  [
    "a takeover raises the revision",
    patch("cluster/control-store.ts", "changes: identity.changes + 1", "changes: identity.changes"),
    "fence",
    /revision went back|did not grow|twice/,
  ],
  [
    "a follower supports no candidate while it has a leader",
    patch("group/participant.ts", "isGranted && !(isDryRun && hasLeader)", "isGranted"),
    "outsider",
    /working leader was deposed/,
  ],
  [
    "elections back off",
    patch("group/election-back-off.ts", "timeoutMs * 2 **", "timeoutMs * 1 **"),
    "congested",
    /did not back off/,
  ],
  [
    "a process does not count its own stall against its peers",
    [{ file: "core/src/time/stalls.ts", find: "if (lengthMs <= 0 ||", replace: "if (true ||" }],
    "throttled",
    /slow leader was deposed|called down/,
  ],
  [
    "a slow leader gives a silent follower more time",
    patch("group/roster.ts", "listenedMs(clock, absence.sinceMs)", "clock.nowMs() - absence.sinceMs"),
    "throttled",
    /slow follower was called down/,
  ],
  [
    "a slow leader gets the time that it asks for",
    patch("group/participant.ts", "request.graceMs", "0"),
    "slowing",
    /slow leader was deposed/,
  ],
  [
    "a slow DataNode gets the time that it asks for",
    patch("membership/heartbeats.ts", "beat.graceMs", "0"),
    "slowing",
    /called down/,
  ],
  [
    "a follower probes a silent leader",
    patch("group/leader-watch.ts", "if (!reply &&", "if (false &&"),
    "crash",
    /waited for a leader/,
  ],
  [
    "a DataNode joins a new leader without a commit",
    patch("membership/joins.ts", "isUnchanged(before, member)", "false"),
    "crash",
    /stored again/,
  ],
  [
    "an old disk does not vote",
    patch("group/voter.ts", "memberOf(theirs, id)?.held ?? zeroBallot", "zeroBallot"),
    "backup",
    /lost|twice/,
  ],
  [
    "a change of voters needs a majority of the previous ones",
    patch("group/group.ts", "isMajority(previousVoters)", "true"),
    "split",
    /lost|twice/,
  ],
  [
    "a repeated request takes effect once",
    patch("buckets/buckets.ts", "requests.isDone(requestId)", "false"),
    "retry",
    /ran twice/,
  ],
  [
    "a new cluster cannot start at a member's address",
    patch("group/voter.ts", "id === 0 && ControlStore", "false && ControlStore"),
    "founder",
    /empty cluster/,
  ],
  [
    "no reseeding while other SuperNodes run",
    patch("reseed/generation.ts", "running.length > 0", "false"),
    "recovery",
    /beside a working one/,
  ],
  [
    "a generation is founded once",
    patch("reseed/generation.ts", "generation !== current + 1", "false"),
    "recovery",
    /founded twice/,
  ],
  [
    "a member ignores the flags of a past recovery",
    patch("reseed/reseed.ts", "group && generation <= group.generation", "false"),
    "recovery",
    /former leader has left|left set/,
  ],
  [
    "a superseded SuperNode retires",
    patch("group/voter.ts", "theirs.generation > (group?.generation ?? 0)", "false"),
    "recovery",
    /former leader has left/,
  ],
  [
    "callers ignore a lower generation",
    [{ file: "rpc/src/leader/leader-channel.ts", find: "if (generation < this.#generation)", replace: "if (false)" }],
    "recovery",
    /lost|twice/,
  ],
  [
    "a new leader knows that a suspect DataNode was running",
    patch("membership/heartbeats.ts", 'if (health === "suspect") this.#running.add(id);', ""),
    "suspectAtTakeover",
    /without a reason/,
  ],
  [
    "a follower forwards to the leader",
    patch("group/control-routes.ts", "participant.forwardingLink?.term", "undefined"),
    "cutLink",
    /deleted behind the cut link/,
  ],
  [
    "a caller that turns to a follower ends its direct calls",
    [{ file: "rpc/src/leader/leader-channel.ts", find: "!isNewLeader && !isNewWay", replace: "!isNewLeader" }],
    "cutLink",
    /deleted behind the cut link/,
  ],
  [
    "the leader calls a DataNode the way that its heartbeats come",
    patch("state/data-nodes.ts", "follower !== undefined", "false"),
    "cutLink",
    /bucket brief cannot be deleted without/,
  ],
  [
    "the nodes that are present at a snapshot reach each other",
    patch("snapshots/snapshots.ts", "this.#connected(settled)", "settled"),
    "cutLink",
    /could not settle its votes/,
  ],
  [
    "a forwarded change whose answer is lost is not repeated",
    patch("forwarding/forward-route.ts", 'new QuorumError({ code: "unknown_outcome", message })', "notLeader()"),
    "lostAnswer",
    /ended as precondition_failed/,
  ],
  [
    "a leader that cannot be called counts as silent",
    patch("group/participant.ts", "!this.#link?.isBroken", "true"),
    "closedPort",
    /nobody can call steps down/,
  ],
  [
    "a deposed leader that cannot be called lacks the newest value, and so gets no promise",
    patch("group/voter.ts", "if (compareBallots(accepted, this.#state.accepted) < 0) return false;", ""),
    "closedPort",
    /elected again/,
  ],
];
