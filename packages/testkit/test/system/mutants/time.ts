/** Mutation tests for PROTOCOL.md, "Time": without any one rule, a wrong clock must do harm. */
import { failedAssertion, fromRows, type Mutant } from "./mutant.js";

const rules = "core/src/time/cluster-time.ts";
const timekeeper = "datanode/src/cluster/time/timekeeper.ts";
const heartbeats = "datanode/src/cluster/heartbeats.ts";
const chunks = "datanode/src/store/chunks";
const [differing, accepted] = ["pause expiry until they agree", "until it is accepted"];

export const mutants: readonly Mutant[] = [
  ...fromRows(failedAssertion, [
    [
      "the cluster's time stamps versions",
      "first moment",
      "core/src/time/cluster-clock.ts",
      "Math.floor(timeMs)",
      "wallMs",
    ],
    [
      "a manifest is as old as its mutation",
      "tagged after days",
      "datanode/src/store/records/fresh-value.ts",
      "request.proposedAtMs",
      "undefined",
    ],
    ["a machine has one vote", "three of five", rules, "? hostOf :", "? ({ id }) => id :"],
    ["half of the machines are no majority", differing, rules, "length > machines", "length >= machines"],
    [
      "a running node keeps the agreed time",
      differing,
      rules,
      "if (memory?.downtimeMs === 0) return memory.timeMs;",
      "if (memory) return clocksMs[0];",
    ],
    ["a starting node takes a running node's time", "days ahead", rules, "carriedMs.length > 0", "false"],
    ["a write waits for another machine's clock", "boots behind", timekeeper, "this.#isChecked ||", "true ||"],
    ["so does a new machine's write", "its first writes", timekeeper, "this.#isChecked ||", "true ||"],
    ["a guess prefers plausible clocks", "cold start", rules, "plausibleMs.length > 0", "false"],
    ["a lone clock must not leap", accepted, rules, "!continues(memory, agreedMs)", "false"],
    ["a new node heeds a leap that others have seen", accepted, rules, "round.hasPeerLeapt", "false"],
    ["a leap back does not move stamps", "leaps back", rules, "Math.max(agreedMs, memory.timeMs)", "agreedMs"],
    ["a leap is not taken for downtime", "does not hide", rules, "(leapMs - stepMsMax) / 2", "Infinity"],
    ["the agreed time is stored", "one boot", timekeeper, "this.#stored.load()", "undefined"],
    [
      "retentions end by the agreed time",
      accepted,
      "datanode/src/content/files/versioned-changes.ts",
      "expiryTimeMs(clock)",
      "nowMs",
    ],
    [
      "lifecycle goes by the agreed time",
      accepted,
      "supernode/src/lifecycle/passes.ts",
      "clock.isInDoubt === false",
      "true",
    ],
    ["heartbeats carry only the agreed time", accepted, heartbeats, "clock.isInDoubt === false", "true"],
    [
      "the SuperNode follows the cluster's time",
      "years behind",
      "supernode/src/membership/reported-clock.ts",
      "this.isInDoubt ?",
      "true ?",
    ],
    [
      "feeds are trimmed by the agreed time",
      "one boot",
      "datanode/src/store/feed/change-log-trimmer.ts",
      "expiryTimeMs(clock)",
      "clock.wallMs()",
    ],
    [
      "chunks that were retired in the future are deleted",
      "one boot",
      `${chunks}/retention/reaper.ts`,
      "await this.#redateFutureEntries();",
      "",
    ],
  ]),
  {
    rule: "leases end by the agreed time",
    story: "one boot",
    file: `${chunks}/chunk-owners.ts`,
    find: "expiryTimeMs(this.#options.clock)",
    replace: "this.#options.clock.wallMs()",
    secondPatch: { file: `${chunks}/retention/chunk-keeper.ts`, find: "nowMs: expiryMs", replace: "nowMs" },
    failure: failedAssertion,
  },
];
