/**
 * The heads of the DataNodes' audit logs, which each node reports every 10 seconds. A log is a hash chain, and a head
 * is its number of entries with the hash at that point. A log that is altered afterwards no longer matches its heads.
 *
 * Someone with access to a log can change an entry, rebuild the chain after it, and let the node continue from there.
 * Only a head reported between the entry and the change reveals this. So old heads are thinned out, but never all
 * deleted: all heads of the last hour are kept, the first of each minute for a day, and the first of each hour forever.
 * A daily verification finds every change made more than two minutes after the entry was written.
 */
import { type Clock, type Disk, type Log, QuorumError, type TableWrite } from "@quorumfs/core";
import { AuditHead, ExpiredAudit, type RecordAuditHeadRequest } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";

const minuteMs = 60 * 1000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
/** By this age, only the first head of each hour is left. */
const thinnedAfterMs = dayMs + 2 * hourMs;
/** How long the heads of an abandoned log are kept, after its node has left or the log was removed. */
const forgottenAfterMs = 400 * dayMs;

export interface AuditHeadsOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
}

export class AuditHeads {
  readonly #options: AuditHeadsOptions;
  readonly #heads: SealedTable;
  readonly #expired: SealedTable;
  /** For each log of a node, oldest first: the heads that may still be thinned out, and the last permanent one. */
  readonly #recent = new Map<string, AuditHead[]>();

  constructor(options: AuditHeadsOptions) {
    const { disk, clock } = options;
    this.#options = options;
    this.#heads = new SealedTable(disk.table("audit-heads"));
    this.#expired = new SealedTable(disk.table("audit-expired"));
    const sinceMs = clock.wallMs() - thinnedAfterMs;
    for (const head of this.list().heads) if (head.atMs >= sinceMs) this.#recentOf(head).push(head);
  }

  /** Resolves when the head is durable. @param expiredEntries how many of the log's oldest entries have expired */
  async record(head: AuditHead, expiredEntries: number): Promise<void> {
    const { disk, clock } = this.#options;
    const newHead = { ...head, atMs: clock.wallMs() };
    const recent = this.#recentOf(head);
    const dropped = headsToDrop(recent, newHead.atMs);
    const writes: TableWrite[] = [
      this.#heads.write(keyOf(newHead), AuditHead.encode(newHead).finish()),
      ...dropped.map((old) => this.#heads.write(keyOf(old), undefined)),
      ...this.#expire(newHead, expiredEntries),
    ];
    await disk.commit(writes);
    recent.push(newHead);
    const droppedSet = new Set(dropped);
    this.#recent.set(
      logKeyOf(head).toHex(),
      recent.filter((one) => !droppedSet.has(one) && one.atMs >= newHead.atMs - thinnedAfterMs),
    );
  }

  /**
   * Heads by node, then in the order in which they were reported. Damaged rows are skipped, since other heads remain.
   */
  list(): { readonly heads: AuditHead[]; readonly expired: ExpiredAudit[] } {
    const { log } = this.#options;
    const heads = intactRows(this.#heads, log).map((row) => AuditHead.decode(row));
    const expired = intactRows(this.#expired, log).map((row) => ExpiredAudit.decode(row));
    return { heads: heads.sort((a, b) => a.node - b.node || a.atMs - b.atMs || a.entries - b.entries), expired };
  }

  /**
   * Records the expiry that a node has announced, and deletes heads whose entries have all expired: they prove nothing
   * now.
   */
  #expire(head: AuditHead, entries: number): readonly TableWrite[] {
    const key = logKeyOf(head);
    // A damaged row counts as absent, so the node's announcement replaces it.
    const storedExpiry = this.#expired.find(key);
    if (entries === 0 || (storedExpiry && ExpiredAudit.decode(storedExpiry).entries >= entries)) return [];
    const { node, log } = head;
    const { heads } = this.list();
    const recentHeads = [...heads, head].filter(({ atMs }) => atMs >= head.atMs - forgottenAfterMs);
    const logsInUse = new Set(recentHeads.map(logNameOf));
    const obsoleteHeads = heads.filter((old) => {
      if (!logsInUse.has(logNameOf(old))) return true;
      return old.node === node && logKeyOf(old).equals(key) && old.entries < entries;
    });
    return [
      this.#expired.write(key, ExpiredAudit.encode({ node, log, entries }).finish()),
      ...obsoleteHeads.map((old) => this.#heads.write(keyOf(old), undefined)),
    ];
  }

  #recentOf(head: AuditHead): AuditHead[] {
    return this.#recent.getOrInsert(logKeyOf(head).toHex(), []);
  }
}

/** Reads the rows of a table, without those that fail their checksum. */
export function intactRows(table: SealedTable, log: Log): readonly Uint8Array[] {
  return table.intact((reason) => log.warn("audit.head-damaged", { reason })).map(({ value }) => value);
}

/**
 * The heads to delete: those that are old enough, and not the first of their minute or hour. The last head before a
 * pause is kept, because no other one covers the entries before it.
 */
function headsToDrop(recent: readonly AuditHead[], nowMs: number): readonly AuditHead[] {
  return recent.filter((head, index) => {
    const ageMs = nowMs - head.atMs;
    const before = recent[index - 1];
    const after = recent[index + 1];
    if (ageMs <= hourMs || !before || !after) return false;
    const periodMs = ageMs <= dayMs ? minuteMs : hourMs;
    const isFirst = Math.floor(before.atMs / periodMs) !== Math.floor(head.atMs / periodMs);
    return !isFirst && after.atMs - head.atMs <= periodMs;
  });
}

/** @throws QuorumError `invalid_argument` */
export function headOf({ head }: RecordAuditHeadRequest): AuditHead {
  if (head?.log.length === 16 && head.hash.length === 32) return head;
  throw new QuorumError({ code: "invalid_argument", message: "the head of an audit log is incomplete" });
}

/** Leaves out the node, because a recreated node may continue the same log under another node id. */
function logNameOf({ log }: AuditHead): string {
  return log.toHex();
}

function logKeyOf({ node, log }: Pick<AuditHead, "node" | "log">): Buffer {
  const key = Buffer.alloc(4);
  key.writeUInt32BE(node);
  return Buffer.concat([key, log]);
}

/**
 * The key includes the time, so that a later report of the same position with another hash cannot replace the first.
 */
function keyOf(head: AuditHead): Buffer {
  const order = Buffer.alloc(8);
  order.writeBigUInt64BE(BigInt(head.atMs));
  return Buffer.concat([logKeyOf(head), order]);
}
