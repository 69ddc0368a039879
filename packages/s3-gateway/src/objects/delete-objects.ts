/**
 * DeleteObjects: up to a thousand keys in one request, each with its own outcome. SDKs retry a request, but never a key
 * of one. So under load, a batch is either refused as a whole, or takes as long as it needs.
 */
import { hash } from "node:crypto";
import { backOffMs, pause, QuorumError, sharerOf } from "@quorumfs/core";
import { checkKey } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { slowAnswer } from "../http/slow-answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { type Removal, type RemovalResult, removeObject } from "./delete-object.js";
import { requireNoSlashedPath, storedKey } from "./leading-slash.js";

const objectsMax = 1000;
/** As in S3. Ours are far shorter, but a client may still know an id from another store. */
const versionIdBytesMax = 1024;
const knownElements = ["Key", "VersionId", "ETag", "Size", "LastModifiedTime"];
/** Room for a thousand 1 KB keys, with every character escaped as a reference. */
const bodyBytesMax = 8 * 1024 * 1024;
/** The least patient SDKs wait for 30 seconds. */
const silentMs = 15_000;
/** For how long one key is tried again while the cluster is overloaded. */
const patienceMs = 120_000;
const retryBounds = { firstMs: 250, longestMs: 5000 };

interface Entry extends Omit<Removal, "mutation"> {
  readonly index: number;
  /** As the client has written it. */
  readonly listedKey: string;
  readonly unknownElement: string | undefined;
}

export async function deleteObjects(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const { entries, isQuiet } = await readRequest(call);
  if (entries.some(({ key, listedKey }) => key !== listedKey)) await requireNoSlashedPath(call);
  const end = call.context.fanOuts.admit(sharerOf(call.identity), entries.length);
  const work = async (hasStarted: () => boolean) => {
    const results = entries.map(() => "");
    const outages: S3Error[] = [];
    await removeAll(call, entries, (entry, outcome) => {
      const outage = outageIn(outcome);
      if (outage) outages.push(outage);
      if (!isQuiet || outcome instanceof S3Error) results[entry.index] = resultXml(entry, outcome);
    }).finally(end);
    // After the status 200, some clients would take an error document for a result without errors.
    if (outages[0] && outages.length === entries.length && !hasStarted()) throw outages[0];
    return { body: xmlDocument("DeleteResult", ...results) };
  };
  return slowAnswer(call, work, silentMs);
}

async function readRequest(call: Call): Promise<{ readonly entries: readonly Entry[]; readonly isQuiet: boolean }> {
  const request = parseXml(await call.readDocument({ bytesMax: bodyBytesMax }), "Delete");
  const objects = request.all("Object");
  if (objects.length === 0 || objects.length > objectsMax) throw malformed();
  // The answer repeats each key and version id, so one that is too long fails the whole request.
  for (const object of objects) {
    checkKey(object.text("Key") ?? "");
    if (Buffer.byteLength(object.text("VersionId") ?? "") > versionIdBytesMax)
      throw new S3Error("InvalidArgument", `A version id can have ${versionIdBytesMax} bytes.`);
  }
  const entries = objects.map(async (object, index): Promise<Entry> => {
    const listedKey = object.text("Key") ?? "";
    return {
      index,
      listedKey,
      key: await storedKey(call.context, call.bucket, listedKey),
      versionId: object.text("VersionId"),
      ifMatch: object.text("ETag"),
      size: object.text("Size"),
      lastModified: object.text("LastModifiedTime"),
      unknownElement: object.nonEmptyChildNames.find((name) => !knownElements.includes(name)),
    };
  });
  return { entries: await Promise.all(entries), isQuiet: request.text("Quiet")?.trim() === "true" };
}

/** Gives up the rest if the client has left, or if the cluster has served no key in the time that one took to fail. */
async function removeAll(
  call: Call,
  entries: readonly Entry[],
  report: (entry: Entry, outcome: RemovalResult | S3Error) => void,
): Promise<void> {
  const sharer = sharerOf(call.identity);
  let served = 0;
  let outage: S3Error | undefined;
  for (const [depth, round] of roundsOf(entries).entries()) {
    await call.context.fanOuts.run(sharer, round, async (entry) => {
      if (call.signal.aborted) return;
      const servedBefore = served;
      const outcome = outage ?? (await remove(call, entry, depth).catch((thrown: unknown) => S3Error.from(thrown)));
      if (!outageIn(outcome)) served += 1;
      else if (served === servedBefore && !hasFailedAtOnce(outcome)) outage = outageIn(outcome);
      report(entry, outcome);
    });
  }
}

/**
 * A round names each key once. Clients list versions newest first, so the last ones go first: then no older version
 * briefly becomes current.
 */
function roundsOf(entries: readonly Entry[]): readonly (readonly Entry[])[] {
  const rounds: Entry[][] = [];
  const depthByKey = new Map<string, number>();
  for (const entry of [...entries].reverse()) {
    const depth = depthByKey.get(entry.key) ?? 0;
    depthByKey.set(entry.key, depth + 1);
    (rounds[depth] ??= []).push(entry);
  }
  return rounds;
}

/** @param depth how many entries with the same key have gone before */
async function remove(call: Call, entry: Entry, depth: number): Promise<RemovalResult> {
  const { clock, random } = call.context;
  const { index, key, listedKey, versionId, unknownElement } = entry;
  if (listedKey === "") throw malformed();
  // A version is checked when it is resolved.
  if (!versionId) await call.access.require({ action: "s3:DeleteObject", bucket: call.bucket, path: key });
  // An unknown element may be a condition, so it cannot be ignored.
  if (unknownElement) throw new S3Error("NotImplemented", `The element ${unknownElement} is not supported.`);
  const first = call.mutation(index, key, versionId);
  // Without an SDK invocation id, all entries share one request id. A key applies each id only once, so further
  // entries for the same key need their own.
  const requestId = depth > 0 ? hash("md5", `${first.requestId} ${index}`) : first.requestId;
  const deadlineMs = clock.nowMs() + patienceMs;
  /** Set once an attempt may have taken effect. The next one has the same request id, like a client's retry. */
  let doubt: S3Error | undefined;
  for (let failures = 1; ; failures += 1) {
    const mutation = { requestId, mayHaveRun: first.mayHaveRun || doubt !== undefined };
    try {
      return await removeObject(call, { ...entry, mutation });
    } catch (thrown) {
      const failure = S3Error.from(thrown);
      if (!outageIn(failure)) throw failure;
      const isWorthRetry = failure.code === "SlowDown" || (isUnknown(failure) && !doubt);
      if (isUnknown(failure)) doubt = failure;
      if (!isWorthRetry || clock.nowMs() >= deadlineMs || call.signal.aborted) throw doubt ?? failure;
      await pause(clock, backOffMs(failures, retryBounds, random));
    }
  }
}

/** @returns the outcome if it is a failure of the cluster, and not one of its key */
function outageIn(outcome: RemovalResult | S3Error): S3Error | undefined {
  return outcome instanceof S3Error && (outcome.status === 503 || isUnknown(outcome)) ? outcome : undefined;
}

/** Such a key has cost no time, and says nothing about those on other DataNodes. */
function hasFailedAtOnce(outcome: RemovalResult | S3Error): boolean {
  const cause = outageIn(outcome)?.cause;
  return cause instanceof QuorumError && cause.details.nodesAreDown === true;
}

function isUnknown({ cause }: S3Error): boolean {
  return cause instanceof QuorumError && cause.code === "unknown_outcome";
}

function resultXml({ listedKey, versionId }: Entry, outcome: RemovalResult | S3Error): string {
  const name = text("Key", listedKey) + text("VersionId", versionId);
  if (outcome instanceof S3Error)
    return element("Error", name, text("Code", outcome.code), text("Message", outcome.message));
  const marker = outcome.deleteMarker
    ? text("DeleteMarker", true) + text("DeleteMarkerVersionId", outcome.versionId)
    : "";
  return element("Deleted", name, marker);
}
