/** Merges the entries of all nodes in time order, holding at most one message per node. */
import {
  CancelScope,
  checkBucketName,
  checkPrefix,
  invalidArgument,
  type NodeFailure,
  QuorumError,
  requireWholeNumber,
} from "@quorumfs/core";
import { type AuditFilter, AuditServiceService, type ListAuditEntriesResponse } from "@quorumfs/proto";
import type { NodeChannels } from "../cluster/ask-nodes.js";
import { type AuditEntry, toAuditEntry } from "../model/audit.js";
import { toCallOptions } from "../operation/call-options.js";
import type { AuditQuery } from "../options.js";

/** Generous, because a log may be gigabytes long. */
export const auditTimeoutMsDefault = 10 * 60_000;
const newestMax = 10_000;

export async function* auditEntries(
  nodes: NodeChannels,
  query: AuditQuery,
): AsyncGenerator<AuditEntry, void, undefined> {
  // On the wire, 0 means all entries.
  const newest = query.newest === undefined ? 0 : requireWholeNumber("newest", query.newest, { max: newestMax });
  const request = { filter: filterOf(query), newest };
  const { timeoutMs } = toCallOptions({ timeoutMs: auditTimeoutMsDefault, ...query });
  // Use a signal of our own: every stream adds a listener, and Node.js warns when the caller's signal has more than
  // ten.
  using signal = new CancelScope(query.signal);
  const call = { timeoutMs, signal };
  const streams = [...nodes()].map(
    ([node, { channel }]) =>
      new NodeEntries(node, channel.serverStream(AuditServiceService.listAuditEntries, request, call)),
  );
  await Promise.all(streams.map(async (stream) => stream.advance()));
  if (request.newest === 0) yield* mergeByTime(streams);
  else yield* await lastOf(mergeByTime(streams), request.newest);
  throwIfAnyFailed(streams);
}

/** A cursor over one node's entries. */
class NodeEntries {
  readonly node: number;
  readonly #messages: AsyncIterator<ListAuditEntriesResponse>;
  #lines: readonly string[] = [];
  #index = 0;
  /** Undefined means that there are no more. */
  entry: AuditEntry | undefined;
  error: QuorumError | undefined;

  constructor(node: number, messages: AsyncIterable<ListAuditEntriesResponse>) {
    this.node = node;
    this.#messages = messages[Symbol.asyncIterator]();
  }

  /** @returns a promise only if the next entry has to be fetched */
  advance(): Promise<void> | undefined {
    this.entry = undefined;
    // Skips lines that are not valid entries.
    while (!this.entry && this.#index < this.#lines.length) {
      this.entry = toAuditEntry(this.node, this.#lines[this.#index] ?? "");
      this.#index += 1;
    }
    return this.entry ? undefined : this.#fetch();
  }

  async #fetch(): Promise<void> {
    try {
      const next = await this.#messages.next();
      if (next.done === true) return;
      this.#lines = next.value.entries;
      this.#index = 0;
    } catch (thrown) {
      this.error = QuorumError.from(thrown);
      return;
    }
    await this.advance();
  }
}

async function* mergeByTime(streams: readonly NodeEntries[]): AsyncGenerator<AuditEntry, void, undefined> {
  for (;;) {
    const next = streams.reduce<NodeEntries | undefined>(
      (first, stream) =>
        stream.entry && (!first?.entry || stream.entry.at.getTime() < first.entry.at.getTime()) ? stream : first,
      undefined,
    );
    if (!next?.entry) return;
    yield next.entry;
    const fetching = next.advance();
    if (fetching) await fetching;
  }
}

async function lastOf(entries: AsyncIterable<AuditEntry>, count: number): Promise<readonly AuditEntry[]> {
  let last: AuditEntry[] = [];
  for await (const entry of entries) {
    last.push(entry);
    if (last.length > 2 * count) last = last.slice(-count);
  }
  return last.slice(-count);
}

/** @throws QuorumError the first error if all nodes failed or if it is `cancelled`; otherwise `unavailable` */
function throwIfAnyFailed(streams: readonly NodeEntries[]): void {
  const failures = streams.flatMap(({ node, error }) => (error ? [{ node, error }] : []));
  const [first] = failures;
  if (!first) return;
  if (failures.length === streams.length || first.error.code === "cancelled") throw first.error;
  const nodes: readonly NodeFailure[] = failures.map(({ node, error }) => ({ node, reason: error.message }));
  const reasons = nodes.map(({ node, reason }) => `node ${node}: ${reason}`).join(", ");
  const message = `entries of some DataNodes are missing (${reasons})`;
  throw new QuorumError({ code: "unavailable", message, details: { nodes }, cause: first.error });
}

/** @throws QuorumError `invalid_argument` */
function filterOf(query: AuditQuery): AuditFilter {
  const { bucket, prefix = "", key = "", person = "", since = 0, until = 0, outcome = "" } = query;
  return {
    bucket: bucket === undefined ? "" : checkBucketName(bucket),
    prefix: checkPrefix(prefix),
    key,
    person,
    sinceMs: checkTime("since", since),
    untilMs: checkTime("until", until),
    outcome,
  };
}

function checkTime(name: string, ms: number): number {
  if (Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw invalidArgument(`${name} must be a time in ms since 1970, got ${ms}`);
}
