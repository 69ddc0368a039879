/** Records who was refused, and from which address. */
import type { IpRange, LogFields } from "@quorumfs/core";
import type { RefusalAudit } from "@quorumfs/security";
import type { Exchange } from "../http/exchange.js";
import type { FailureLog } from "../operations/failure-log.js";
import { RequestOrigin } from "./origin.js";

/**
 * A request as the audit log describes it. The object's key is in `path`. `key` is the name of the caller's access key,
 * and is empty until the caller is authenticated.
 */
export type Attempt = Pick<Parameters<RefusalAudit["record"]>[0], "operation" | "bucket" | "path" | "key">;

interface Refused {
  readonly exchange: Exchange;
  readonly requestId: string;
}

export type RefusalLog = ReturnType<typeof refusalLogOf>;

export function refusalLogOf(audit: Pick<RefusalAudit, "record">, log: FailureLog, proxies: readonly IpRange[]) {
  const originOf = ({ request }: Exchange) => new RequestOrigin(request, proxies);
  return {
    audit({ exchange, requestId }: Refused, attempt: Attempt, reason = "AccessDenied"): void {
      audit.record({ ...attempt, reason, requestId, address: originOf(exchange).auditAddress });
    },
    /** Most administrative calls name no bucket whose audit log could have them. */
    logAdminCall({ exchange, requestId }: Refused, fields: LogFields): void {
      log.warn("s3.admin-refused", { requestId, address: originOf(exchange).address, ...fields });
    },
  };
}
