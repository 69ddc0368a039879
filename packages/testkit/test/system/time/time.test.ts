/** The stories of wrong clocks, and mutation tests for the rules of PROTOCOL.md, "Time". */
import { describe, expect, test } from "@jest/globals";
import { mutantLoader } from "../../patched-sources.js";
import { play, storyNames } from "./stories.js";

const timeoutMs = 120_000;
const rules = "core/src/time/cluster-time.ts";
const timekeeper = "datanode/src/cluster/time/timekeeper.ts";

/** @param story a part of the story's name */
function mutant(rule: string, story: string, ...patches: readonly (readonly [string, string, string])[]) {
  return {
    rule,
    story: storyNames.find((name) => name.includes(story)),
    patches: patches.map(([file, find, replace]) => ({ file, find, replace })),
  };
}

const mutants = [
  mutant("the cluster's time stamps versions", "first moment", [
    "core/src/time/cluster-clock.ts",
    "Math.floor(timeMs)",
    "wallMs",
  ]),
  mutant("a manifest is as old as its mutation", "tagged after days", [
    "datanode/src/store/records/fresh-value.ts",
    "request.proposedAtMs",
    "undefined",
  ]),
  mutant("a machine has one vote", "three of five", [rules, "? hostOf :", "? ({ id }) => id :"]),
  mutant("half of the machines are no majority", "pause expiry until they agree", [
    rules,
    "length > machines",
    "length >= machines",
  ]),
  mutant("a running node keeps the agreed time", "pause expiry until they agree", [
    rules,
    "if (memory?.downtimeMs === 0) return memory.timeMs;",
    "if (memory) return clocksMs[0];",
  ]),
  mutant("a starting node takes a running node's time", "days ahead", [rules, "carriedMs.length > 0", "false"]),
  ...["boots behind", "its first writes"].map((story) =>
    mutant(`a write waits for another machine's clock: ${story}`, story, [timekeeper, "this.#isChecked ||", "true ||"]),
  ),
  mutant("a guess prefers plausible clocks", "cold start", [rules, "plausibleMs.length > 0", "false"]),
  mutant("a lone clock must not leap", "until it is accepted", [rules, "!continues(memory, agreedMs)", "false"]),
  mutant("a new node heeds a leap that others have seen", "until it is accepted", [
    rules,
    "round.hasPeerLeapt",
    "false",
  ]),
  mutant("a leap back does not move stamps", "leaps back", [rules, "Math.max(agreedMs, memory.timeMs)", "agreedMs"]),
  mutant("a leap is not taken for downtime", "does not hide", [rules, "(leapMs - stepMsMax) / 2", "Infinity"]),
  mutant("the agreed time is stored", "one boot", [timekeeper, "this.#stored.load()", "undefined"]),
  mutant("retentions end by the agreed time", "until it is accepted", [
    "datanode/src/content/files/versioned-changes.ts",
    "expiryTimeMs(clock)",
    "nowMs",
  ]),
  mutant("lifecycle goes by the agreed time", "until it is accepted", [
    "supernode/src/lifecycle/passes.ts",
    "clock.isInDoubt === false",
    "true",
  ]),
  mutant("heartbeats carry only the agreed time", "until it is accepted", [
    "datanode/src/cluster/heartbeats.ts",
    "clock.isInDoubt === false",
    "true",
  ]),
  mutant("the SuperNode follows the cluster's time", "years behind", [
    "supernode/src/membership/reported-clock.ts",
    "this.isInDoubt ?",
    "true ?",
  ]),
  mutant("feeds are trimmed by the agreed time", "one boot", [
    "datanode/src/store/feed/change-log-trimmer.ts",
    "expiryTimeMs(clock)",
    "clock.wallMs()",
  ]),
  mutant(
    "leases end by the agreed time",
    "one boot",
    ["datanode/src/store/chunks/chunk-store.ts", "expiryTimeMs(this.#options.clock)", "this.#options.clock.wallMs()"],
    ["datanode/src/store/chunks/retention/chunk-keeper.ts", "nowMs: expiryMs", "nowMs"],
  ),
  mutant("chunks that were retired in the future are deleted", "one boot", [
    "datanode/src/store/chunks/retention/reaper.ts",
    "await this.#redateFutureEntries();",
    "",
  ]),
];

const earlierRelease = mutant(
  "nodes report the cluster's time",
  "most DataNodes",
  ["datanode/src/cluster/heartbeats.ts", "clock.isInDoubt === false", "false"],
  ["datanode/src/maintain/checkup-routes.ts", "time.status", "undefined"],
);
const load = mutantLoader(
  "testkit/test/system/time/stories.ts",
  [...mutants, earlierRelease].map(({ patches }) => patches),
);

test.each(storyNames)("%s", (story) => expect(play(story)).resolves.toBeUndefined(), timeoutMs);

test(
  "a leap expires nothing while DataNodes report only their own clocks, as before 0.3.0",
  async () => {
    const { story, patches } = earlierRelease;
    await expect((await load(patches)).play(story)).resolves.toBeUndefined();
  },
  timeoutMs,
);

describe("a wrong clock does harm without this rule", () => {
  test.each(mutants)(
    "$rule",
    async ({ story, patches }) => {
      await expect((await load(patches)).play(story)).rejects.toMatchObject({ code: "ERR_ASSERTION" });
    },
    timeoutMs,
  );
});
