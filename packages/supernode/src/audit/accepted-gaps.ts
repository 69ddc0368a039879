/**
 * Gaps in audit logs that an operator has accepted. They are never deleted: each check shows them, with who accepted
 * them and why.
 */
import { createHash } from "node:crypto";
import { type Clock, type Disk, invalidArgument, type Log } from "@quorumfs/core";
import { type AcceptAuditGapsRequest, AuditGap } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import type { Notice } from "../events/event-log.js";
import { intactRows } from "./audit-heads.js";

/** The most gaps that a check reports for one node. */
const gapsMax = 100;
const textCharsMax = 500;

export interface AcceptedGapsOptions {
  readonly disk: Disk;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

export class AcceptedGaps {
  readonly #options: AcceptedGapsOptions;
  readonly #rows: SealedTable;

  constructor(options: AcceptedGapsOptions) {
    this.#options = options;
    this.#rows = new SealedTable(options.disk.table("audit-gaps"));
  }

  /** The accepted gaps, oldest first. */
  list(): AuditGap[] {
    return intactRows(this.#rows, this.#options.log).map((row) => AuditGap.decode(row));
  }

  /** Resolves when the record is durable. @throws QuorumError `invalid_argument` */
  async accept({ gaps, reason }: AcceptAuditGapsRequest, by: string): Promise<void> {
    const { disk, notice, clock } = this.#options;
    if (reason.trim() === "" || reason.length > textCharsMax) {
      throw invalidArgument(`the reason must have 1 to ${textCharsMax} characters`);
    }
    // `log` is the id of an audit log: 16 bytes, or empty if it is unknown.
    if (gaps.length > gapsMax || gaps.some(({ log, message }) => log.length > 16 || message.length > textCharsMax)) {
      throw invalidArgument("these gaps are not the findings of a check");
    }
    const accepted = gaps.map((gap) => ({ ...gap, acceptedAtMs: clock.wallMs(), acceptedBy: by, reason }));
    await disk.commit(
      accepted.map((gap) => {
        const row = AuditGap.encode(gap).finish();
        return this.#rows.write(keyOf(gap, row), row);
      }),
    );
    for (const { node, message } of accepted) {
      notice("audit.gap-accepted", `a gap in the audit log of DataNode ${node} was accepted by ${by}: ${message}`, {
        node,
        fields: { by, reason },
      });
    }
  }
}

/** The keys sort by time. The hash keeps one record from ever replacing another. */
function keyOf({ acceptedAtMs }: AuditGap, row: Uint8Array): Buffer {
  const time = Buffer.alloc(8);
  time.writeBigUInt64BE(BigInt(acceptedAtMs));
  return Buffer.concat([time, createHash("sha256").update(row).digest()]);
}
