/** Compares `quorumfs df` with `du` and with the model. Each machine has a copy of everything. */
import type { SpaceReport } from "@quorumfs/client";
import { type Server, volumeBytes } from "../adapters/cluster.js";
import { type Bucket, bytesOf, type Content, hasChunks, storedBytes } from "../model.js";
import { mebibyte, type User } from "../user.js";

type Volume = SpaceReport["volumes"][number];

/** What `df` may differ from `du`. */
const tolerance = { fraction: 0.02, bytes: 3 * mebibyte };
/** Checksums, encryption and partly used blocks add less than this to a content. */
const overheadBytesMax = 32 * 1024;

interface Figure {
  readonly what: string;
  readonly bytes: number;
  readonly min?: number;
  readonly max: number;
}

export function checkSpace(user: User): Promise<void> {
  return user.eventually(() => spaceProblems(user));
}

/** @param isFull writes are refused, so nothing may wait to be freed, and a machine may lack the last files */
export async function spaceProblems(user: User, { isFull = false } = {}): Promise<readonly string[]> {
  const { volumes, isCounting, missing } = await user.quorumfs<SpaceReport>("df");
  if (isCounting) return ["df is still counting"];
  const problems = missing.map(({ member, message }) => `df lacks ${member}: ${message}`);
  for (const server of user.servers) {
    const volume = volumes.find(({ paths }) => paths.some((path) => path.startsWith(server.volume)));
    if (!volume) return [...problems, `df lacks the volume of ${server.name}`];
    const figures = [
      ...(await totals(server, volume)),
      {
        what: "what waits for a lease",
        bytes: volume.parts.uploads,
        max: atMost(user.buckets.flatMap((one) => one.sentParts())),
      },
      { what: "what is set aside", bytes: volume.parts.setAside, max: 0 },
      ...user.buckets
        .flatMap((bucket) => bucketFigures(bucket, volume))
        .map((one) => (isFull ? { ...one, min: 0 } : one)),
      ...volume.buckets
        .filter(({ name }) => name === "")
        .map(({ usedBytes, parts }) => ({ what: "a deleted bucket", bytes: usedBytes - parts.waiting, max: 0 })),
    ];
    problems.push(...figures.flatMap((figure) => problemOf(server, figure)));
  }
  const waiting = Math.min(...volumes.map(({ parts }) => parts.waiting));
  if (isFull && waiting > 0) problems.push(`writes are refused although ${waiting} bytes only wait to be freed`);
  return problems;
}

async function totals(server: Server, volume: Volume): Promise<readonly Figure[]> {
  const { parts, usedBytes, copiesBytes, reserveBytes, otherBytes, freeBytes } = volume;
  const [ours, all] = [await server.diskUsage("data"), await server.diskUsage(".")];
  const slack = ours * tolerance.fraction + tolerance.bytes;
  const near = (bytes: number) => ({ min: Math.floor(bytes - slack), max: Math.ceil(bytes + slack) });
  return [
    {
      what: "the sum of the parts",
      bytes: Object.values<number>({ ...parts }).reduce((a, b) => a + b) - copiesBytes,
      ...near(ours),
    },
    { what: "what is not ours", bytes: otherBytes, ...near(all - ours) },
    { what: "the whole volume", bytes: usedBytes + reserveBytes + otherBytes + freeBytes, ...near(volumeBytes) },
  ];
}

/** Content that several parts share may count in the first of them, so this compares running sums. */
function bucketFigures(bucket: Bucket, volume: Volume): readonly Figure[] {
  const {
    current = 0,
    versions = 0,
    snapshots = 0,
    uploads = 0,
  } = volume.buckets.find(({ name }) => name === bucket.name)?.parts ?? {};
  const files = [...bucket.files().values()];
  const figure = (what: string, bytes: number, contents: readonly Content[], extraBytes = 0): Figure => ({
    what: `${what} of ${bucket.name}`,
    bytes,
    min: atLeast(contents),
    max: atMost(contents) + extraBytes,
  });
  // A version that a purge has made current again has two records, and small content is in both.
  const again = bucket
    .versions()
    .flatMap(({ content, isCurrentAgain, isLatest }) => (isLatest && isCurrentAgain && content) || []);
  // As much as versions repeat may show under them instead of under snapshots.
  const repeatedBytes = bytesOf([...bucket.inVersions(), ...again]) - storedBytes(bucket.inVersions());
  const hiddenBytes = atMost(bucket.mayAlsoHold()) + bytesOf(again.filter((one) => !hasChunks(one)));
  return [
    figure("the files", current, files),
    figure("the files and versions", current + versions, bucket.inVersions(), repeatedBytes),
    figure("the files, versions and snapshots", current + versions + snapshots, bucket.contents(), hiddenBytes),
    { ...figure("the uploads", uploads, bucket.openParts()), max: atMost(bucket.sentParts()) },
  ];
}

/** Inline content may count as records, and a copy may share the chunks of its source. */
function atLeast(contents: readonly Content[]): number {
  return bytesOf(new Map(contents.filter(hasChunks).map((one) => [one.bytes, one])).values());
}

function atMost(contents: readonly Content[]): number {
  return storedBytes(contents) + contents.length * overheadBytesMax;
}

function problemOf({ name }: Server, { what, bytes, min = 0, max }: Figure): readonly string[] {
  return bytes >= min && bytes <= max ? [] : [`on ${name}, df shows ${bytes} bytes for ${what}, not ${min} to ${max}`];
}
