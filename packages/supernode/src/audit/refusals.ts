import { auditNameOf } from "@quorumfs/core";
import { AccessServiceService, AdminServiceService, FeedServiceService } from "@quorumfs/proto";
import { type FailedCall, type RefusalAudit, vouchedAddressOf } from "@quorumfs/security";

/** The audit log's name for each call whose request names a bucket. */
const operationByPath = new Map<string, string>([
  [AdminServiceService.createBucket.path, "create-bucket"],
  [AdminServiceService.deleteBucket.path, "delete-bucket"],
  [AdminServiceService.getBucket.path, "get-settings"],
  [AdminServiceService.getBucketSettings.path, "get-settings"],
  [AdminServiceService.setBucketSettings.path, "set-settings"],
  [AdminServiceService.setBucketStore.path, "set-settings"],
  [AdminServiceService.setBucketAudit.path, "set-audit"],
  [FeedServiceService.setFeed.path, "set-settings"],
  [AccessServiceService.removeAnonymousRules.path, "set-settings"],
  [AccessServiceService.createLink.path, "share"],
  [AccessServiceService.wrapDataKey.path, "put"],
  [AccessServiceService.getDataKey.path, "get"],
]);

/** Adds a refused call to the audit log of its bucket. */
export function auditIfRefused(
  audit: RefusalAudit,
  { path, request, call, error }: FailedCall,
  authority: string | undefined,
): void {
  const operation = operationByPath.get(path);
  const { principal, peer } = call;
  // A gateway records the refusals of its own clients.
  const isClient = principal?.kind === "key" || principal?.kind === "anonymous";
  if (!operation || !isClient || error.code !== "permission_denied") return;
  const field = (name: string) => String(Reflect.get(Object(request), name) ?? "");
  const subject = { bucket: field("bucket") || field("name"), path: field("path") };
  const key = principal.kind === "key" ? auditNameOf(principal) : "";
  const address = vouchedAddressOf(call, authority) ?? peer;
  audit.record({ ...subject, operation, key, address, reason: "", requestId: "" });
}
