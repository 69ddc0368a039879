/**
 * Describes what R, W and durability mean for a bucket's users. It holds for any N, and a test checks it against the
 * rules.
 */
import { checkQuorum, completeQuorum, type QuorumSettings } from "@quorumfs/core";
import type { Durability, QuorumChoice, QuorumMeaning } from "../api/index.js";

/** Every valid choice: the default first, then those that tolerate the most failures. */
export function quorumChoices(replicas: number): readonly QuorumChoice[] {
  if (replicas < 1) return [];
  const defaults = completeQuorum({ replicas });
  const choices: QuorumChoice[] = [];
  for (const durability of ["fsync", "memory"] as const) {
    for (let write = 1; write <= replicas; write += 1) {
      for (let read = Math.max(1, replicas - write + 1); read <= replicas; read += 1) {
        const quorum = checkQuorum({ replicas, read, write });
        const isDefault = durability === "fsync" && read === defaults.read && write === defaults.write;
        choices.push({
          readQuorum: read,
          writeQuorum: write,
          durability,
          isDefault,
          meaning: quorumMeaning(quorum, durability),
        });
      }
    }
  }
  // The default comes first, and `fsync` before `memory`. The rest is sorted by the larger of R and W, then by R.
  const sortKey = ({ isDefault, readQuorum, writeQuorum, durability }: QuorumChoice): number =>
    (isDefault ? -1e6 : 0) + (durability === "memory" ? 1e3 : 0) + Math.max(readQuorum, writeQuorum) * 10 + readQuorum;
  return choices.sort((a, b) => sortKey(a) - sortKey(b));
}

export function quorumMeaning(quorum: QuorumSettings, durability: Durability): QuorumMeaning {
  const { replicas, read, write } = quorum;
  // A contended write, or one that another coordinator has begun, first needs promises from R replicas and a majority.
  const promiseQuorum = Math.max(read, Math.floor(replicas / 2) + 1);
  const readsTolerate = replicas - read;
  const writesTolerate = replicas - Math.max(write, promiseQuorum);
  return {
    readsTolerate,
    writesTolerate,
    summary: summaryOf({ replicas, readsTolerate, writesTolerate }),
    tolerates: toleranceText({ ...quorum, readsTolerate, writesTolerate, durability }),
    costs: costsOf(quorum, durability),
    warning: warningOf(quorum, durability),
  };
}

interface Tolerance {
  readonly replicas: number;
  readonly readsTolerate: number;
  readonly writesTolerate: number;
}

function summaryOf({ replicas, readsTolerate, writesTolerate }: Tolerance): string {
  if (readsTolerate === writesTolerate) {
    return readsTolerate === 0
      ? `Reads and writes need ${allOf(replicas)} that hold${replicas === 1 ? "s" : ""} a file.`
      : `Reads and writes work with ${readsTolerate} of ${replicas} replicas down.`;
  }
  return `Reads work with ${countOrNone(readsTolerate)} of ${replicas} replicas down, writes with ${countOrNone(writesTolerate)}.`;
}

function toleranceText(options: QuorumSettings & Tolerance & { readonly durability: Durability }): string {
  const { write, durability, replicas } = options;
  const durabilityText = durability === "fsync" ? diskDurabilityText(write) : memoryDurabilityText(write);
  const spreadText = write < replicas ? `; soon afterwards, all ${replicas} replicas have it` : "";
  return `${summaryOf(options)} ${durabilityText}${spreadText}.`;
}

function diskDurabilityText(write: number): string {
  return write === 1
    ? "An acknowledged write is on one disk: it survives a power failure of all nodes, but not the loss of that disk"
    : `An acknowledged write is on ${write} disks: it survives a power failure of all nodes, and the loss of ${allButOne(write)}`;
}

function memoryDurabilityText(write: number): string {
  return write === 1
    ? "An acknowledged write is in the memory of one DataNode: until the disk has it, moments later, a crash of that node loses it"
    : `An acknowledged write is in the memory of ${write} DataNodes: until the disks have it, moments later, it survives a crash of ${allButOne(write)}, but not a power failure of all nodes`;
}

function costsOf({ replicas, read, write }: QuorumSettings, durability: Durability): string {
  const reads =
    read === 1 ? "A read is answered by a single replica" : `A read waits for ${fastest(read)} of ${replicas} replicas`;
  const sync = durability === "fsync" ? " and its disk" : ", but not for its disk";
  const writes = `a write waits for ${fastest(write)}${sync}`;
  const slowest = write === replicas ? ", so the slowest replica sets the pace" : "";
  return `${reads}; ${writes}${slowest}.`;
}

function warningOf({ replicas, read, write }: QuorumSettings, durability: Durability): string | null {
  if (replicas === 1) return "Each file has only one copy, and is lost if that disk fails.";
  if (durability === "memory") {
    return "A power failure, or a crash of all the machines that acknowledged them, can lose the newest writes.";
  }
  if (write === 1)
    return "A write is acknowledged with a single copy, and is lost if that disk fails before other nodes have it.";
  if (write === replicas) return "A single DataNode that is down stops all writes to the files that it holds.";
  if (read === replicas) return "A single DataNode that is down stops all reads of the files that it holds.";
  const minimumRead = completeQuorum({ replicas, write }).read;
  if (read > minimumRead)
    return `R is higher than necessary: with W=${write}, R=${minimumRead} is enough to see every write.`;
  return null;
}

function allOf(replicas: number): string {
  return replicas === 1 ? "the one DataNode" : `all ${replicas} DataNodes`;
}

function countOrNone(tolerated: number): string {
  return tolerated === 0 ? "none" : String(tolerated);
}

function allButOne(write: number): string {
  return write === 2 ? "one of them" : `any ${write - 1} of them`;
}

function fastest(place: number): string {
  const ordinals = ["", "", "second ", "third "];
  return `the ${ordinals[place] ?? `${place}th `}fastest`;
}
