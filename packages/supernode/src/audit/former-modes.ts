/**
 * The audit modes of deleted buckets, which a new bucket of the same name inherits. Otherwise a bucket's administrator
 * could turn off the log of their own actions by creating the bucket again.
 */
import { type Disk, mayInCluster, notAllowed, type Principal } from "@quorumfs/core";
import { AuditMode, type Bucket, type CreateBucketRequest } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { checkAuditMode } from "../buckets/audit-mode.js";

export class FormerAuditModes {
  readonly #disk: Disk;
  /** One byte for each bucket name. Of two modes, the higher one records more. */
  readonly #table: SealedTable;

  constructor(disk: Disk) {
    this.#disk = disk;
    this.#table = new SealedTable(disk.table("audit-modes"));
  }

  /** Call before the bucket is removed. Resolves when its mode is durable. */
  async remember({ name, audit }: Bucket): Promise<void> {
    const mode = checkAuditMode(audit);
    if (mode === this.#modeOf(name)) return;
    const row = mode === AuditMode.AUDIT_MODE_OFF ? undefined : Uint8Array.of(mode);
    await this.#disk.commit([this.#table.write(Buffer.from(name), row)]);
  }

  /** The mode of a new bucket. @throws QuorumError `permission_denied`, `invalid_argument` */
  modeFor({ name, audit }: CreateBucketRequest, principal: Principal | undefined): AuditMode {
    const former = this.#modeOf(name);
    if (!audit) return former;
    if (checkAuditMode(audit) >= former || mayInCluster(principal, "operate")) return audit;
    throw notAllowed(principal, `to audit less of bucket ${name} than before it was deleted`);
  }

  #modeOf(name: string): AuditMode {
    const stored = this.#table.get(Buffer.from(name))?.[0];
    return Object.values(AuditMode).find((mode) => mode === stored) ?? AuditMode.AUDIT_MODE_OFF;
  }
}
