/** The state of machines and of the cluster, in sentences. */
import type { ClusterStatus } from "@quorumfs/client";
import { countText, durationText } from "@quorumfs/core";
import type { ClusterView, Condition, ConditionLevel } from "../api/index.js";
import type { Machine } from "./machines.js";
import type { Availability } from "./outages.js";
import { serviceProblems, type Services } from "./services.js";

const badness: Readonly<Record<ConditionLevel, number>> = { error: 3, warning: 2, info: 1, good: 0 };

/** A disk gets a warning if it would be full within a day, and not just because of a short burst. */
const fullSoon = { withinMs: 86_400_000, observedMsMin: 10 * 60_000 };

export function clusterConditions(facts: {
  readonly status: ClusterStatus;
  readonly machines: readonly Machine[];
  readonly availability: Availability;
  readonly services: Services;
}): Pick<ClusterView, "headline" | "conditions"> {
  const { status, machines, availability, services } = facts;
  const obstacles = (status.change?.obstacles ?? []).map((text): Condition => ({ level: "warning", text }));
  const problems = worstFirst([...machines.flatMap(problemsOf), ...serviceProblems(services), ...obstacles]);
  if (availability.headline) {
    return { headline: availability.headline, conditions: worstFirst([...availability.conditions, ...problems]) };
  }
  const whole = overallCondition(status, services);
  const conditions = worstFirst([whole, ...problems]);
  const [worst] = problems;
  if (!worst || whole.level === "error") return { headline: whole, conditions };
  const more = problems.length > 1 ? ` ${countText(problems.length - 1, "more problem")}.` : "";
  const text = `${worst.text}${more} All ${status.ready ? "" : "your "}buckets work.`;
  return { headline: { level: "warning", text }, conditions };
}

function overallCondition({ ready, layout, condition, change, nodes }: ClusterStatus, services: Services): Condition {
  if (layout === undefined) return { level: "error", text: sentence(condition) };
  // The SuperNode's sentence would name a bucket that this login may not see.
  if (!ready) return { level: "info", text: "Your buckets can be read and written." };
  if (condition !== "ready" || change) return { level: "info", text: sentence(condition) };
  const processes = Object.entries({ DataNode: nodes, SuperNode: services.superNodes, gateway: services.gateways })
    .map(([name, all]) => [name, all.filter(({ state }) => state === "up").length] as const)
    .flatMap(([name, count]) => (count === 0 ? [] : countText(count, name)));
  return { level: "good", text: `Ready: ${processes.join(", ")}.` };
}

/** The machine's worst problem, or else what it is doing. */
export function machineSummary(machine: Machine): Condition {
  const { id, role, partitions, sync } = machine.view;
  // Slowness does not matter on a machine that holds nothing.
  const [problem] = worstFirst(problemsOf(partitions === 0 ? { ...machine, slowness: undefined } : machine));
  if (problem) return problem;
  const say = (level: ConditionLevel, text: string): Condition => ({
    level,
    text: `${machine.subject} ${text}.`,
    node: id,
  });
  const held = countText(Math.max(partitions, sync?.leavingPartitions ?? 0), "partition");
  switch (role) {
    case "lost":
      return say("warning", "is lost, and the other nodes are making new copies of its files");
    case "leaving":
      return say("info", `is leaving the cluster, with ${held} left to hand over`);
    case "draining":
      return partitions === 0 && sync?.leavingPartitions === 0
        ? say("info", "is drained and can be stopped")
        : say("info", `is being drained, with ${held} left to hand over`);
    case "active":
      if (partitions === 0) return say("info", "has joined but holds no files yet");
      if (sync?.joiningPartitions)
        return say("info", `is taking over ${countText(sync.joiningPartitions, "partition")}`);
      if (sync?.state !== "in_sync") return say("info", "is up and is comparing its files with the other replicas");
      return say("good", `is up and in sync, and holds ${countText(partitions, "partition")}`);
  }
}

function problemsOf({ view, subject, down, slowness }: Machine): readonly Condition[] {
  const { id, address, state, role, members, load, sync, forecast } = view;
  const found: Condition[] = [];
  const say = (level: ConditionLevel, text: string): void =>
    void found.push({ level, text: sentence(`${subject} ${text}`), node: id });
  if (down === members.length) {
    if (role !== "lost") say("error", `at ${address} is down`);
    return found;
  }
  if (down > 0) say("error", `has ${down} of its ${members.length} DataNodes down`);
  if (state === "suspect") say("warning", `at ${address} is missing heartbeats`);
  if (slowness !== undefined) say("warning", `is slow: ${slowness}`);
  if (load?.full) say("error", "is full and accepts no new content: free some space on it, or add DataNodes");
  if (load?.damaged) {
    say(
      "error",
      `has ${load.damaged} damaged ${load.damaged === 1 ? "record or chunk" : "records and chunks"} still to repair`,
    );
  }
  if (sync?.state === "catching_up") {
    const behind = `${countText(sync.behindRecords, "file")} and ${countText(sync.behindChunks, "chunk")}`;
    say("warning", `is ${behind} behind the other replicas, and is catching up`);
  }
  if (sync?.obstacle) say("warning", `is held up: ${sync.obstacle}`);
  if (forecast?.fullInMs && forecast.fullInMs < fullSoon.withinMs && forecast.observedMs >= fullSoon.observedMsMin) {
    say("warning", `will be full in about ${durationText(forecast.fullInMs / 1000)} at the current rate`);
  }
  return found;
}

function worstFirst(conditions: readonly Condition[]): readonly Condition[] {
  return conditions.toSorted((a, b) => badness[b.level] - badness[a.level]);
}

function sentence(text: string): string {
  const begun = text.charAt(0).toUpperCase() + text.slice(1);
  return /[.!?]$/.test(begun) ? begun : `${begun}.`;
}
