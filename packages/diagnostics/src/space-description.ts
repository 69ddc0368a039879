/** The lines of `quorumfs df`, for the terminal and the console. */
import type { BucketParts, BucketSpace, SpaceReport, UsedSpace, VolumeSpace } from "@quorumfs/client";
import { formatBytes, numbersText } from "@quorumfs/core";

export interface SpaceLine {
  readonly title: string;
  readonly bytes: number;
  /** Commands and flags are in backticks. */
  readonly freedBy: string;
  /** When it goes by itself. */
  readonly until?: BucketSpace["freedAt"];
  /** It adds up the lines above it. */
  readonly isSum?: boolean;
}

const emptyBucket: UsedSpace<BucketParts> = {
  usedBytes: 0,
  parts: { current: 0, versions: 0, snapshots: 0, uploads: 0, waiting: 0 },
  uploadsExpireAt: undefined,
  freedAt: undefined,
};

export function describeBucketSpace(bucket = emptyBucket): readonly SpaceLine[] {
  return [...contentLines(bucket), { title: "in all", bytes: bucket.usedBytes, freedBy: "", isSum: true }];
}

export function describeVolumeSpace(volume: VolumeSpace): readonly SpaceLine[] {
  const { records, logs, audit, setAside, ballast } = volume.parts;
  return [
    ...contentLines(volume),
    { title: "records", bytes: records, freedBy: "deleting files; the store then shrinks by itself" },
    { title: "logs", bytes: logs, freedBy: "rotation, or deleting old files in `--log-dir`" },
    { title: "audit", bytes: audit, freedBy: "a lower `--audit-keep` or `--audit-size`" },
    { title: "set aside", bytes: setAside, freedBy: "`quorumfs quarantine empty`" },
    { title: "ballast", bytes: ballast, freedBy: "the server, when it needs the room to start" },
    { title: "ours in all", bytes: volume.usedBytes, freedBy: "", isSum: true },
    { title: "of it, reserved for copies", bytes: volume.copiesBytes, freedBy: "deleting copied files" },
    { title: "reserve", bytes: volume.reserveBytes, freedBy: "a lower `--full-below`" },
    { title: "not ours", bytes: volume.otherBytes, freedBy: "deleting other programs' files" },
    { title: "free", bytes: volume.freeBytes, freedBy: "" },
  ];
}

function contentLines({ parts, uploadsExpireAt, freedAt }: UsedSpace<BucketParts>): readonly SpaceLine[] {
  return [
    { title: "current files", bytes: parts.current, freedBy: "`quorumfs rm`" },
    { title: "older versions", bytes: parts.versions, freedBy: "`quorumfs rm --version-id`, or a lifecycle rule" },
    { title: "snapshots", bytes: parts.snapshots, freedBy: "`quorumfs snapshot delete`" },
    {
      title: "open uploads",
      bytes: parts.uploads,
      freedBy: "`quorumfs uploads abort`, or waiting",
      until: uploadsExpireAt,
    },
    { title: "to be freed", bytes: parts.waiting, freedBy: "waiting", until: freedAt },
  ];
}

/** Such as `DataNode 1 on alpha: /data`. */
export function volumeTitle({ host, paths, nodes }: VolumeSpace): string {
  const users = nodes.length === 0 ? "SuperNode" : numbersText(nodes);
  return `${users} on ${host}: ${paths.join(", ")}`;
}

/** To follow the name of a disk or node. */
export function overbookedText(bytes: number): string {
  return `is overbooked by copied files, and accepts no new content until ${formatBytes(bytes)} are freed`;
}

export function bucketTitle({ id, name }: BucketSpace): string {
  return name || `(deleted bucket ${id})`;
}

/** Why the figures are less exact than usual, or do not add up. */
export function spaceCaveats({ volumes, isCounting, missing }: SpaceReport): readonly string[] {
  const silent = missing.map(({ member }) => member).join(", ");
  return [
    ...volumes.map((one) => one.overbookedBytes > 0 && `${volumeTitle(one)} ${overbookedText(one.overbookedBytes)}.`),
    isCounting && "A DataNode is still counting its records, so bytes may yet move between the lines.",
    silent && `No answer from ${silent}: that space is left out, or shown as not ours.`,
  ].flatMap((text) => text || []);
}
