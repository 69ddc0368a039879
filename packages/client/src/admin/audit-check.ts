/**
 * Checks one node's audit log against its own hash chain, and against its *heads*: the latest hashes that the node
 * reported to the SuperNode while it wrote the log. The check runs in the client, because a node that may be
 * compromised cannot vouch for itself.
 *
 * A log is a series of files, which consist of blocks of entries. Each block ends with a *seal*: a line with the number
 * of entries so far and the chain's hash. A *gap* is a part of a log that is missing or was changed. An operator who
 * knows its cause can *accept* it (`quorumfs audit accept`), so that it no longer fails the check.
 */
import type { AuditGap, AuditHead, ExpiredAudit } from "@quorumfs/proto";
import {
  AuditChainReader,
  type AuditFileStart,
  type AuditPoint,
  firstAuditPoint,
  readAuditFileStart,
  type SealedBlock,
} from "@quorumfs/security";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import type { AuditFinding } from "../model/audit.js";

/** More findings than this would not be useful. */
const findingsMax = 100;
const firstLineBytesMax = 1024;

export interface AuditEvidence {
  readonly node: number;
  /** The heads of all nodes, not only this one, because a recreated node continues its log under another id. */
  readonly heads: readonly AuditHead[];
  /** The accepted gaps of all nodes. Findings within them are not reported again. */
  readonly accepted?: readonly AuditGap[];
  /** The ids of the logs that were handed over. Each has a check of its own. */
  readonly inherited?: ReadonlySet<string>;
  /** The node has left the cluster. */
  readonly hasLeft?: boolean;
}

/** The part of a log that a finding covers. */
export type FindingRange = Pick<AuditGap, "node" | "log" | "fromEntries" | "toEntries" | "message">;

/** A range of entry numbers, or of times in ms; a time of 0 means unknown. */
type Span = readonly [number, number];

export class AuditChecker {
  readonly #evidence: AuditEvidence;
  readonly #findings: AuditFinding[] = [];
  readonly #gaps: FindingRange[] = [];
  #start: AuditFileStart | undefined;
  /** The end of the log as read so far. */
  #end: AuditPoint & { readonly atMs: number } = { ...firstAuditPoint, atMs: 0 };
  #reader: AuditChainReader | undefined;
  /** The start of a file whose first line is still incomplete. */
  #partialFirstLine: Buffer | undefined;
  /** This log's heads that have yet to be compared, ordered by entry count. */
  #pendingHeads: AuditHead[] = [];
  /** Every hash that the log has had at its current entry count. A block without entries adds another one. */
  #hashes = new Set<string>();
  /** The time and entry count of the last head that matched the log; 0 until one has. */
  #provedUntilMs = 0;
  #provedEntries = 0;
  /** From the last matching head to the last mismatching one; the time span ends at the first mismatch. */
  #rewrittenRange: { readonly entries: Span; readonly ms: Span } | undefined;

  constructor(evidence: AuditEvidence) {
    const { heads, accepted = [] } = evidence;
    // After an accepted truncation the log continues with different hashes, which the older heads would always
    // contradict.
    const isSuperseded = (head: AuditHead): boolean =>
      accepted.some((gap) => head.atMs <= gap.acceptedAtMs && covers(gap, head, [head.entries, head.entries]));
    this.#evidence = { ...evidence, heads: heads.filter((head) => !isSuperseded(head)) };
  }

  /** The name of the log that was read, in hexadecimal. */
  get log(): string | undefined {
    return this.#start?.log;
  }

  /** One for each finding of {@link result}. */
  get gaps(): readonly FindingRange[] {
    return this.#gaps;
  }

  /** @param file the file's name if this fragment starts a new file; otherwise empty */
  add(file: string, content: Uint8Array): void {
    if (file !== "") {
      this.#endFile();
      this.#partialFirstLine = Buffer.alloc(0);
    }
    if (!this.#partialFirstLine) {
      this.#read(content);
      return;
    }
    this.#partialFirstLine = Buffer.concat([this.#partialFirstLine, content]);
    if (this.#partialFirstLine.includes("\n") || this.#partialFirstLine.length > firstLineBytesMax)
      this.#beginFile(this.#partialFirstLine);
  }

  /** @param expired fetched from the SuperNode after the log was read, since files may have expired meanwhile */
  result(expired: readonly ExpiredAudit[]): {
    readonly entries: number;
    readonly since: WallDate | undefined;
    readonly provedUntil: WallDate | undefined;
    readonly findings: readonly AuditFinding[];
  } {
    this.#endFile();
    this.#compareHeads(Infinity);
    if (this.#rewrittenRange) {
      this.#report(
        "edited",
        { ...this.#rewrittenRange, byHead: true },
        "entries were changed or removed, and the hashes after them computed anew",
      );
    }
    const lastUnmatchedHead = this.#pendingHeads.at(-1);
    if (lastUnmatchedHead) {
      const count = lastUnmatchedHead.entries - this.#end.entries;
      const location = {
        entries: [this.#end.entries + 1, lastUnmatchedHead.entries],
        ms: [this.#end.atMs, lastUnmatchedHead.atMs],
      } as const;
      this.#report("removed", { ...location, byHead: true }, missingText(count, "at the end"));
    }
    this.#checkBeginning(expired);
    this.#checkOtherLogs(expired);
    return {
      entries: this.#end.entries - (this.#start?.entries ?? 0),
      since: this.#start && wallDate(this.#start.atMs),
      provedUntil: this.#provedUntilMs === 0 ? undefined : wallDate(this.#provedUntilMs),
      findings: this.#findings,
    };
  }

  #beginFile(text: Buffer): void {
    this.#partialFirstLine = undefined;
    const start = readAuditFileStart(text.toString("latin1", 0, Math.max(0, text.indexOf("\n"))));
    const { entries, hash, atMs } = this.#end;
    if (!start)
      this.#report("edited", { entries: [entries, entries], ms: [atMs, 0] }, "the first line of a file was changed");
    else if (!this.#start) this.#beginLog(start);
    else if (start.entries > entries) {
      this.#report(
        "removed",
        { entries: [entries, start.entries], ms: [atMs, start.atMs] },
        missingText(start.entries - entries, "in the middle"),
      );
      this.#end = start;
      this.#hashes = new Set([start.hash]);
      this.#pendingHeads = this.#pendingHeads.filter((head) => head.entries > start.entries);
    } else if (start.hash !== hash || start.entries !== entries) {
      this.#report(
        "edited",
        { entries: [start.entries, entries], ms: [atMs, start.atMs] },
        "two files of the log do not fit together",
      );
    }
    this.#reader = new AuditChainReader(start?.hash ?? hash);
    this.#read(text);
  }

  #beginLog(start: AuditFileStart): void {
    this.#start = start;
    this.#end = start;
    this.#pendingHeads = this.#evidence.heads
      .filter(({ log, entries }) => log.toHex() === start.log && entries > start.entries)
      .sort((a, b) => a.entries - b.entries || a.atMs - b.atMs);
  }

  #endFile(): void {
    if (this.#partialFirstLine && this.#partialFirstLine.length > 0) this.#beginFile(this.#partialFirstLine);
    this.#partialFirstLine = undefined;
  }

  #read(content: Uint8Array): void {
    for (const block of this.#reader?.read(content) ?? []) this.#checkBlock(block);
  }

  #checkBlock({ seal, isWhole }: SealedBlock): void {
    const { entries, atMs } = this.#end;
    // A block is whole if its text matches the hash in its seal.
    if (!isWhole) {
      this.#report(
        "edited",
        { entries: [entries, seal.entries], ms: [atMs, seal.atMs] },
        alteredEntriesText(entries + 1, seal.entries),
      );
    }
    if (seal.entries !== entries) {
      this.#compareHeads(seal.entries);
      this.#hashes = new Set();
    }
    this.#hashes.add(seal.hash);
    this.#end = seal;
  }

  /** Checks that the log had the hashes of all heads with fewer than `entries` entries. */
  #compareHeads(entries: number): void {
    for (let head = this.#pendingHeads[0]; head && head.entries < entries; head = this.#pendingHeads[0]) {
      if (head.entries > this.#end.entries) return;
      this.#pendingHeads.shift();
      if (head.entries === this.#end.entries && this.#hashes.has(head.hash.toHex())) {
        this.#provedUntilMs = Math.max(this.#provedUntilMs, head.atMs);
        this.#provedEntries = head.entries;
        continue;
      }
      // Once one head differs, all later ones do too, so they are reported as one finding.
      const { entries: [from] = [this.#provedEntries], ms = [this.#provedUntilMs, head.atMs] as const } =
        this.#rewrittenRange ?? {};
      this.#rewrittenRange = { entries: [from, head.entries], ms };
    }
  }

  #checkBeginning(expired: readonly ExpiredAudit[]): void {
    const start = this.#start;
    if (!start) return;
    const count = start.entries - expiredEntriesOf(start.log, expired);
    if (count > 0) {
      this.#report(
        "removed",
        { entries: [start.entries - count, start.entries], ms: [0, start.atMs] },
        `${missingText(count, "at the beginning")}, and had not expired`,
      );
    }
  }

  /** Looks for missing logs that this node was the last to report. */
  #checkOtherLogs(expired: readonly ExpiredAudit[]): void {
    const { node, heads, hasLeft = false, accepted = [], inherited } = this.#evidence;
    if (hasLeft && !this.#start && ![...heads, ...accepted].some((record) => record.node === node)) {
      const message = "the node has left the cluster without reporting on its log; any entries that it had are missing";
      this.#report("removed", { entries: [0, 0], ms: [0, 0] }, message);
    }
    for (const { node: reportingNode, log, entries, atMs } of newestHeads(heads)) {
      if (reportingNode !== node || log.toHex() === this.log || inherited?.has(log.toHex())) continue;
      const count = entries - expiredEntriesOf(log.toHex(), expired);
      // An inherited log expires to its last entry.
      if (entries > 0 && count <= 0) continue;
      const message = hasLeft
        ? `the node has left the cluster, and its log of ${entriesText(count)} or more is missing`
        : `a whole log of ${entriesText(count)} is missing`;
      this.#report("removed", { log, entries: [0, entries], ms: [0, atMs], byHead: true }, message);
    }
  }

  /** @param location `byHead` is set if the finding comes from a comparison with a head */
  #report(
    kind: AuditFinding["kind"],
    location: { readonly log?: Uint8Array; readonly entries: Span; readonly ms: Span; readonly byHead?: true },
    message: string,
  ): void {
    const { node, accepted = [] } = this.#evidence;
    const { log = Buffer.from(this.log ?? "", "hex"), entries, ms } = location;
    // Heads from before an acceptance are ignored, so a finding based on a head is new, even inside an accepted gap.
    const isAccepted = location.byHead !== true && accepted.some((gap) => covers(gap, { node, log }, entries));
    if (isAccepted || this.#findings.length >= findingsMax) return;
    const time = (atMs: number): WallDate | undefined => (atMs === 0 ? undefined : wallDate(atMs));
    this.#findings.push({ kind, after: time(ms[0]), before: time(ms[1]), message });
    this.#gaps.push({ node, log, fromEntries: entries[0], toEntries: entries[1], message });
  }
}

/** The last head of each log. It names the node that has the log now. */
export function newestHeads(heads: readonly AuditHead[]): readonly AuditHead[] {
  return [...new Map(heads.toSorted((a, b) => a.atMs - b.atMs).map((head) => [head.log.toHex(), head])).values()];
}

function covers(gap: AuditGap, { node, log }: Pick<AuditHead, "node" | "log">, [from, to]: Span): boolean {
  // An empty `log` means that the log's id is unknown, so the nodes must match instead.
  const isSameLog = Buffer.compare(gap.log, log) === 0 && (log.length > 0 || gap.node === node);
  return isSameLog && gap.fromEntries <= from && to <= gap.toEntries;
}

function expiredEntriesOf(name: string, expired: readonly ExpiredAudit[]): number {
  return Math.max(0, ...expired.filter(({ log }) => log.toHex() === name).map(({ entries }) => entries));
}

function alteredEntriesText(first: number, last: number): string {
  // An empty range is possible, because a block without entries also has a seal.
  if (last <= first) return `entry ${first} is not as it was written`;
  return `of entries ${first} to ${last}, some are not as they were written`;
}

function missingText(count: number, location: string): string {
  return `${entriesText(count)} ${location} ${count === 1 ? "is" : "are"} missing`;
}

function entriesText(count: number): string {
  return count === 1 ? "1 entry" : `${count} entries`;
}
