/** The state of machines and of the cluster, in sentences. */
import type { ClusterStatus } from "@quorumfs/client";
import { authorityEnding, countText, durationText, waitText } from "@quorumfs/core";
import { deadMachines, overbookedText } from "@quorumfs/diagnostics";
import type { ClusterView, Condition, ConditionLevel } from "../api/index.js";
import type { Machine } from "./machines.js";
import type { Availability } from "./outages.js";
import { isBareMajority, serviceProblems, type Services } from "./services.js";

const severityRank: Readonly<Record<ConditionLevel, number>> = { error: 3, warning: 2, info: 1, good: 0 };

/** A disk gets a warning if it would be full within a day. */
const diskFullWarningMs = 86_400_000;

export function clusterConditions(facts: {
  readonly status: ClusterStatus;
  readonly machines: readonly Machine[];
  readonly availability: Availability;
  readonly services: Services;
  readonly nextStep: string | undefined;
  readonly wallMs: number;
}): Pick<ClusterView, "headline" | "conditions"> {
  const { status, availability, services, nextStep } = facts;
  const advice: readonly Condition[] = nextStep ? [{ level: "info", text: toSentence(`next step: ${nextStep}`) }] : [];
  const obstacles = (status.change?.obstacles ?? []).map((text): Condition => ({ level: "warning", text }));
  const problems = worstFirst([...processProblems(facts), ...obstacles, ...endingAuthority(status, facts.wallMs)]);
  if (availability.headline) {
    return {
      headline: availability.headline,
      conditions: worstFirst([...availability.conditions, ...problems, ...advice]),
    };
  }
  const overall = overallCondition(status, services);
  const conditions = worstFirst([overall, ...problems, ...advice]);
  const [worst] = problems;
  if (!worst || overall.level === "error") return { headline: overall, conditions };
  const moreText = problems.length > 1 ? ` ${countText(problems.length - 1, "more problem")}.` : "";
  const text = `${worst.text}${moreText} All ${status.ready ? "" : "your "}buckets work.`;
  return { headline: { level: "warning", text }, conditions };
}

function endingAuthority({ authorityExpiresAt }: ClusterStatus, wallMs: number): readonly Condition[] {
  const ending = authorityExpiresAt && authorityEnding({ expiresAtMs: authorityExpiresAt.getTime(), wallMs });
  if (!ending) return [];
  return [
    { level: ending.stage === "near" ? "warning" : "error", text: toSentence(`${ending.message}; ${ending.advice}`) },
  ];
}

/** A machine that has failed as a whole gets one message, instead of one for each of its processes. */
function processProblems(facts: {
  readonly status: ClusterStatus;
  readonly machines: readonly Machine[];
  readonly services: Services;
}): readonly Condition[] {
  const { status, machines, services } = facts;
  const dead = deadMachines({ nodes: status.nodes.filter(({ role, wait }) => role !== "lost" && !wait), ...services });
  const deadIds = new Set(dead.flatMap(({ nodes }) => nodes.map(({ id }) => id)));
  const ofDead = dead.map(({ name, nodes, superNodes, partsText }): Condition => {
    const isDown = nodes.every(({ state }) => state === "down");
    const isAtRisk = isBareMajority(services) && superNodes.some(({ role }) => role === "voter");
    const risk = isAtRisk ? " The cluster cannot afford to lose another SuperNode." : "";
    return {
      level: isDown ? "error" : "warning",
      text: `Machine ${name} ${isDown ? "is down" : "does not answer"}, with ${partsText}.${risk}`,
      node: Math.min(...nodes.map(({ id }) => id)),
    };
  });
  return [
    ...ofDead,
    ...machines.filter(({ view }) => !view.members.every((id) => deadIds.has(id))).flatMap(problemsOf),
    ...serviceProblems(
      services,
      dead.flatMap(({ superNodes, gateways }) => [...superNodes, ...gateways]),
    ),
  ];
}

function overallCondition({ ready, layout, condition, change, nodes }: ClusterStatus, services: Services): Condition {
  if (layout === undefined) return { level: "error", text: toSentence(condition) };
  // None of this login's buckets has an outage, so `condition` would name a bucket that the login may not see.
  if (!ready) return { level: "info", text: "Your buckets can be read and written." };
  // The first clause names the DataNodes that are down. All but lost ones have a message of their own.
  const down = nodes.filter(({ state }) => state === "down");
  const isRepeat = down.length > 0 && down.every(({ role }) => role !== "lost");
  const news = isRepeat ? condition.split("; ").slice(1).join("; ") || "ready" : condition;
  if (news !== "ready" || change) return { level: "info", text: toSentence(news) };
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
  const condition = (level: ConditionLevel, text: string): Condition => ({
    level,
    text: `${machine.subject} ${text}.`,
    node: id,
  });
  const partitionsText = countText(Math.max(partitions, sync?.leavingPartitions ?? 0), "partition");
  switch (role) {
    case "lost":
      return condition("warning", "is lost, and the other nodes are making new copies of its files");
    case "leaving":
      return condition("info", `is leaving the cluster, with ${partitionsText} left to hand over`);
    case "draining":
      return machine.view.isDrained
        ? condition("info", "is drained and can be stopped")
        : condition("info", `is being drained, with ${partitionsText} left to hand over`);
    case "active":
      if (partitions === 0) return condition("info", "has joined but holds no files yet");
      if (sync?.joiningPartitions)
        return condition("info", `is taking over ${countText(sync.joiningPartitions, "partition")}`);
      if (sync?.state !== "in_sync")
        return condition("info", "is up and is comparing its files with the other replicas");
      return condition("good", `is up and in sync, and holds ${countText(partitions, "partition")}`);
  }
}

function problemsOf({ view, subject, subjectAt, down, wait, slowness }: Machine): readonly Condition[] {
  const { id, state, role, members, load, sync, forecast } = view;
  const problems: Condition[] = [];
  const addProblem = (level: ConditionLevel, text: string, who = subject): void =>
    void problems.push({ level, text: toSentence(`${who} ${text}`), node: id });
  if (wait) {
    addProblem("error", `runs, but ${waitText(wait)}`);
    return problems;
  }
  if (down === members.length) {
    if (role !== "lost") addProblem("error", "is down", subjectAt);
    return problems;
  }
  if (down > 0) addProblem("error", `has ${down} of its ${members.length} DataNodes down`);
  if (state === "suspect") addProblem("warning", "is missing heartbeats", subjectAt);
  if (slowness !== undefined) addProblem("warning", `is slow: ${slowness}`);
  if (load?.overbookedBytes) addProblem("error", overbookedText(load.overbookedBytes));
  else if (load?.full)
    addProblem("error", "is full and accepts no new content: free some space on it, or add DataNodes");
  if (load?.damaged) {
    addProblem(
      "error",
      `has ${load.damaged} damaged ${load.damaged === 1 ? "record or chunk" : "records and chunks"} still to repair`,
    );
  }
  if (sync?.state === "catching_up") {
    const behind = `${countText(sync.behindRecords, "file")} and ${countText(sync.behindChunks, "chunk")}`;
    addProblem("warning", `is ${behind} behind the other replicas, and is catching up`);
  }
  if (sync?.obstacle) addProblem("warning", `is held up: ${sync.obstacle}`);
  if (forecast?.fullInMs && forecast.fullInMs < diskFullWarningMs) {
    addProblem("warning", `will be full in about ${durationText(forecast.fullInMs / 1000)} at the current rate`);
  }
  return problems;
}

function worstFirst(conditions: readonly Condition[]): readonly Condition[] {
  return conditions.toSorted((a, b) => severityRank[b.level] - severityRank[a.level]);
}

function toSentence(text: string): string {
  const capitalized = text.charAt(0).toUpperCase() + text.slice(1);
  return /[.!?]$/.test(capitalized) ? capitalized : `${capitalized}.`;
}
