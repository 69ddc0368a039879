/** Describes erasure coding schemes in words, for the terminal and the console. */
import type { CodingInfo, DegradedChunks, Failures, Protection, StorePlan } from "@quorumfs/client";
import { countText, durationText, formatBytes } from "@quorumfs/core";

/** Formats the tolerated failures, such as `1 disk or 1 machine` or `no failure`. */
export function failuresText({ disks, machines, zones }: Failures): string {
  const counts = [[disks, "disk"] as const, [machines, "machine"] as const, [zones, "zone"] as const];
  const parts = counts.filter(([count]) => count > 0).map(([count, unit]) => countText(count, unit));
  return parts.length === 0 ? "no failure" : parts.join(" or ");
}

/** Formats a scheme, such as `4+2`, or `3 copies` for the default one. */
export function schemeText({ scheme, cost }: Protection): string {
  return scheme === "default" ? `${cost} ${cost === 1 ? "copy" : "copies"}` : scheme;
}

/** Formats a storage cost, such as `1.5x` or `1.38x`. */
export function costText(cost: number): string {
  return `${Number(cost.toFixed(2))}x`;
}

/** Describes a scheme, such as `4+2: 1.5x the size on disk; survives losing 1 disk or 1 machine`. */
export function describeProtection(protection: Protection): string {
  const { cost, survives } = protection;
  const loss = survives.disks === 0 ? "does not work with any disk down" : `survives losing ${failuresText(survives)}`;
  const machines = survives.disks > 0 && survives.machines === 0 ? ", but not a machine" : "";
  return `${schemeText(protection)}: ${costText(cost)} the size on disk; ${loss}${machines}`;
}

/** Such as `room for 2.0 TiB more`, or `does not fit: …`. */
export function roomText({ roomBytes }: Protection): string {
  if (roomBytes === undefined) return "the free space is unknown";
  if (roomBytes >= 0) return `room for ${formatBytes(roomBytes)} more`;
  return `does not fit: the disks lack room for about ${formatBytes(-roomBytes)} of the files`;
}

/** Says whether a change of scheme fits. */
export function roomAfterText({ after }: Pick<StorePlan, "after">): string {
  return `${(after.roomBytes ?? 0) < 0 ? "warning: the result" : "afterwards,"} ${roomText(after)}`;
}

/** A note for schemes whose shards survive more failures than the files' records do. Otherwise undefined. */
export function recordsLimitText({ scheme, content, survives }: Protection): string | undefined {
  if (failuresText(content) === failuresText(survives)) return undefined;
  return (
    `the shards of ${scheme} would survive ${failuresText(content)}, but each file also needs a quorum of the N copies of ` +
    "its record"
  );
}

/** Describes a change of a bucket's scheme, as lines of text. */
export function describeStorePlan({ store, before, after, classes, warnings }: StorePlan): readonly string[] {
  const protections = [after, ...Object.values(classes)];
  const isWeaker = (["disks", "machines", "zones"] as const).some(
    (unit) => after.survives[unit] < before.survives[unit],
  );
  const notes = new Set(protections.flatMap((protection) => recordsLimitText(protection) ?? []));
  return [
    `store ${describeProtection(after)}`,
    ...(before.scheme === after.scheme ? [] : [`instead of ${describeProtection(before)}`]),
    ...Object.entries(classes).map(([name, protection]) => `class ${name} as ${describeProtection(protection)}`),
    roomAfterText({ after }),
    ...(protections.some(({ scheme }) => scheme !== "default")
      ? [`${afterText(store.afterMs)}; files below 256 KiB remain N copies`]
      : []),
    ...[...notes].map((note) => `note: ${note}`),
    ...(isWeaker ? ["warning: the bucket will survive fewer failures than it does now"] : []),
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
}

/** Describes the delay before coding, such as `new files are converted after 1 h`. */
export function afterText(afterMs: number): string {
  const after = durationText(afterMs / 1000).replace(/ 0 \w+$/, "");
  return `new files are converted ${afterMs === 0 ? "at once" : `after ${after}`}`;
}

/** Describes the pending coding and repair work, one line for each kind, the most urgent first. */
export function describeCoding(coding: CodingInfo): readonly string[] {
  const { scanning, degraded, repairMs, convertingBytes, waitingBytes, leavingBytes, bytesPerSecond, obstacle } =
    coding;
  const rate = bytesPerSecond > 0 ? `, at ${formatBytes(Math.round(bytesPerSecond))}/s` : "";
  return [
    ...degraded.map(degradedText),
    ...(repairMs === undefined ? [] : [`repair will take about ${durationText(repairMs / 1000)}`]),
    ...(obstacle === undefined ? [] : [`blocked: ${obstacle}`]),
    ...(convertingBytes > 0 ? [`${formatBytes(convertingBytes)} to convert or move${rate}`] : []),
    ...(leavingBytes > 0 ? [`${formatBytes(leavingBytes)} of old copies and shards to drop`] : []),
    ...(waitingBytes > 0 ? [`${formatBytes(waitingBytes)} waiting to be coded`] : []),
    ...(scanning ? ["DataNodes are still checking their chunks"] : []),
  ];
}

export function degradedText({ spare, chunks, bytes }: DegradedChunks): string {
  const subject = `${countText(chunks, "chunk")} (${formatBytes(bytes)})`;
  if (spare < 0) return `${subject} cannot be read: too few shards are left`;
  return `${subject} ${chunks === 1 ? "is" : "are"} missing shards, and can lose ${spare === 0 ? "no" : spare} more`;
}
