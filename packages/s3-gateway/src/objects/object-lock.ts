/**
 * Object Lock: a version's retention and legal hold, in headers and XML documents. The DataNodes enforce them, but they
 * trust gateways, so the caller's rights are checked here.
 */
import type { FileInfo } from "@quorumfs/client";
import { type PartOfRead, type RequestFacts, retentionMsMax } from "@quorumfs/core";
import { factsOfHeaders, onFile, onVersionId } from "../auth/authorize.js";
import { documentBytesMax, requireOnlyChildren } from "../buckets/settings-operations.js";
import { isoDateOf } from "../http/adapters/http-date.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import { text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { type ObjectVersion, onVersion, requestedVersion, statVersion, versionHeaders } from "./object-version.js";

export type Lock = NonNullable<FileInfo["lock"]>;
type Retention = NonNullable<Lock["retention"]>;

const modeHeader = "x-amz-object-lock-mode";
const untilHeader = "x-amz-object-lock-retain-until-date";
const holdHeader = "x-amz-object-lock-legal-hold";
export const lockHeaderNames = [modeHeader, untilHeader, holdHeader];

/**
 * Returns the lock that a request wants on its new version, as SDK options.
 *
 * @throws S3Error `InvalidArgument`, `InvalidRequest`, `AccessDenied`
 */
export async function lockOfRequest(
  call: Call,
  { key, headers }: Pick<Call, "key" | "headers"> = call,
): Promise<{ readonly lock?: Lock }> {
  const { [modeHeader]: mode, [untilHeader]: until, [holdHeader]: hold } = headers;
  if ((mode ?? until ?? hold) === undefined) return {};
  // A policy can allow a write but not a lock, which would stop the owner from deleting the data.
  const object = { bucket: call.bucket, path: key, facts: factsOfHeaders(headers) };
  if ((mode ?? until) !== undefined) await call.access.require({ action: "s3:PutObjectRetention", ...object });
  if (hold !== undefined) await call.access.require({ action: "s3:PutObjectLegalHold", ...object });
  await requireObjectLock(call);
  const invalid = (fault: string) => new S3Error("InvalidArgument", fault);
  const retention = retentionOf(call, { mode, until }, invalid);
  return { lock: { ...(retention && { retention }), legalHold: isHeld(hold ?? "OFF", invalid) } };
}

/** For GET, HEAD and listings. A policy with MinIO's meaning may allow to read a file, but not its lock. */
export function lockHeaders(
  { access, bucket }: Call,
  { lock, path, attributes }: FileInfo,
  versionId: string | undefined,
): AnswerHeaders {
  const shows = (partInMinio: PartOfRead) =>
    access.decideNow(
      onVersionId(onFile({ action: "s3:GetObject", bucket, path, partInMinio }, { attributes }), versionId),
    ).outcome === "allowed";
  const retention = lock?.retention && shows("s3:GetObjectRetention") ? lock.retention : undefined;
  return {
    [modeHeader]: retention?.mode.toUpperCase(),
    [untilHeader]: retention?.until.toISOString(),
    [holdHeader]: lock?.legalHold && shows("s3:GetObjectLegalHold") ? "ON" : undefined,
  };
}

/**
 * Many clients always send the bypass header. So if the caller lacks the right, the header is ignored, and the request
 * fails only if a retention applies.
 */
export function bypassesGovernance({ headers, access, bucket }: Call, path: string): boolean {
  const isRequested = headers["x-amz-bypass-governance-retention"]?.toLowerCase() === "true";
  return (
    isRequested && access.decideNow({ action: "s3:BypassGovernanceRetention", bucket, path }).outcome === "allowed"
  );
}

export async function getObjectRetention(call: Call): Promise<Answer> {
  const file = await statVersion(call, await lockableVersion(call));
  const { mode, until } = file.lock?.retention ?? {};
  if (!mode || !until) {
    throw new S3Error("NoSuchObjectLockConfiguration", "The specified object does not have a retention.");
  }
  const body = xmlDocument("Retention", text("Mode", mode.toUpperCase()), text("RetainUntilDate", until.toISOString()));
  return { status: 200, headers: versionHeaders(file), body };
}

/** An empty document removes the retention. */
export async function putObjectRetention(call: Call): Promise<Answer> {
  const version = await lockableVersion(call);
  const body = await call.readDocument({ bytesMax: documentBytesMax });
  const root = requireOnlyChildren(parseXml(body, "Retention"), ["Mode", "RetainUntilDate"]);
  const [mode, until] = ["Mode", "RetainUntilDate"].map((name) => root.text(name)?.trim() || undefined);
  const retention = retentionOf(call, { mode, until }, malformed) ?? null;
  await call.access.require(requestWith(call, version, { lockMode: mode, retainUntilMs: retention?.until.getTime() }));
  const bypassGovernance = bypassesGovernance(call, call.key);
  await onVersion(version, (name, versionOption) =>
    call.fs.lock(name, { ...versionOption, retention, bypassGovernance }),
  );
  return { status: 200 };
}

export async function getObjectLegalHold(call: Call): Promise<Answer> {
  const file = await statVersion(call, await lockableVersion(call));
  const body = xmlDocument("LegalHold", text("Status", file.lock?.legalHold ? "ON" : "OFF"));
  return { status: 200, headers: versionHeaders(file), body };
}

export async function putObjectLegalHold(call: Call): Promise<Answer> {
  const version = await lockableVersion(call);
  const root = requireOnlyChildren(parseXml(await call.readDocument({ bytesMax: documentBytesMax }), "LegalHold"), [
    "Status",
  ]);
  const legalHold = isHeld(root.text("Status")?.trim(), malformed);
  // Lifting a hold can let a lifecycle rule purge the version.
  const request = requestWith(call, version, { legalHold: legalHold ? "ON" : "OFF" });
  await call.access.require({ ...request, furtherRight: legalHold ? undefined : "purge" });
  await onVersion(version, (name, versionOption) => call.fs.lock(name, { ...versionOption, legalHold }));
  return { status: 200 };
}

function requestWith({ access }: Call, { versionId }: ObjectVersion, facts: RequestFacts) {
  return onVersionId(access.request(facts), versionId);
}

async function lockableVersion(call: Call): Promise<ObjectVersion> {
  await requireObjectLock(call);
  return requestedVersion(call);
}

async function requireObjectLock(call: Call): Promise<void> {
  // The cached bucket may be out of date, so ask the DataNodes before refusing.
  if ((await call.bucketInfo()).objectLock ?? (await call.context.buckets.latest(call.bucket))?.objectLock) return;
  throw new S3Error("InvalidRequest", "Bucket is missing Object Lock Configuration");
}

/** @param invalid makes the error, whose code differs for headers and documents */
function retentionOf(
  call: Call,
  given: Readonly<Record<"mode" | "until", string | undefined>>,
  invalid: (fault: string) => S3Error,
): Retention | undefined {
  if ((given.mode ?? given.until) === undefined) return undefined;
  const mode = (["governance", "compliance"] as const).find((known) => known.toUpperCase() === given.mode);
  if (!mode) throw invalid("A retention needs the mode GOVERNANCE or COMPLIANCE.");
  const until = isoDateOf(given.until ?? "");
  if (!until) throw invalid("A retention needs a retain-until date in ISO 8601 format.");
  const lastsMs = until.getTime() - call.context.clock.wallMs();
  if (lastsMs > retentionMsMax) throw new S3Error("InvalidArgument", "A retention can last at most 100 years.");
  if (lastsMs > 0) return { mode, until };
  throw new S3Error("InvalidArgument", "The retain until date must be in the future.");
}

function isHeld(status: string | undefined, invalid: (fault: string) => S3Error): boolean {
  if (status !== "ON" && status !== "OFF") throw invalid("A legal hold must be ON or OFF.");
  return status === "ON";
}
