/** Merges the entries of all logs in time order, holding at most one message per log. */
import {
  CancelScope,
  type CancelSignal,
  checkBucketName,
  checkPrefix,
  type Clock,
  invalidArgument,
  type NodeFailure,
  QuorumError,
  requireWholeNumber,
  unavailable,
} from "@quorumfs/core";
import { type AuditFilter, AuditServiceService, type ListAuditEntriesResponse } from "@quorumfs/proto";
import { type AuditEntry, toAuditEntry } from "../model/audit.js";
import { toCallOptions } from "../operation/call-options.js";
import type { AuditQuery } from "../options.js";
import { type AuditSources, briefly, findLogs, type FoundLog, type NodeError, silenceMsMax } from "./audit-logs.js";
import { AuditNames } from "./audit-names.js";

/** Generous, because a log may be gigabytes long. */
export const auditTimeoutMsDefault = 10 * 60_000;
const newestMax = 10_000;

export async function* auditEntries(
  { nodes, listKeys, clock }: AuditSources,
  query: AuditQuery,
): AsyncGenerator<AuditEntry, void, undefined> {
  // On the wire, 0 means all entries.
  const newest = query.newest === undefined ? 0 : requireWholeNumber("newest", query.newest, { max: newestMax });
  const given = filterOf(query);
  const { timeoutMs } = toCallOptions({ timeoutMs: auditTimeoutMsDefault, ...query });
  // Use a signal of our own: every stream adds a listener, and Node.js warns when the caller's signal has more than
  // ten.
  using signal = new CancelScope(query.signal);
  const [{ logs, failures }, keys] = await Promise.all([
    findLogs(nodes, briefly(query)),
    listKeys(briefly(query)).catch((thrown: unknown) => QuorumError.from(thrown)),
  ]);
  // The entries need no SuperNode, but only that knows the other names of keys.
  const names = new AuditNames(keys instanceof QuorumError ? [] : keys);
  const filter = names.widen(given);
  const streams = logs.map((log) => new NodeEntries(log, { filter, newest }, { timeoutMs, signal, clock }));
  await Promise.all(streams.map(async (stream) => stream.advance()));
  const merged = mergeByTime(streams);
  for await (const entry of newest === 0 ? merged : await lastOf(merged, newest)) yield names.describe(entry);
  const allFailures = [...failures, ...streams.flatMap(({ log, error }) => (error ? { node: log.holder, error } : []))];
  throwIfAnyFailed(allFailures, failures.length + streams.length);
  if (keys instanceof QuorumError && (given.key || given.person)) {
    const message = `entries may be missing, because the other names of keys are unknown: ${keys.message}`;
    throw new QuorumError({ code: "unavailable", message, cause: keys });
  }
}

/** A cursor over the entries of one log. */
class NodeEntries {
  readonly log: FoundLog;
  readonly #messages: AsyncIterator<ListAuditEntriesResponse>;
  readonly #stop: CancelScope;
  readonly #clock: Clock;
  #lines: readonly string[] = [];
  #index = 0;
  /** Undefined means that there are no more. */
  entry: AuditEntry | undefined;
  error: QuorumError | undefined;

  constructor(
    log: FoundLog,
    request: { readonly filter: AuditFilter; readonly newest: number },
    { timeoutMs, signal, clock }: { readonly timeoutMs: number; readonly signal: CancelSignal; readonly clock: Clock },
  ) {
    this.log = log;
    this.#clock = clock;
    this.#stop = new CancelScope(signal);
    const call = { timeoutMs, signal: this.#stop };
    const messages = log.channel.serverStream(AuditServiceService.listAuditEntries, { ...request, log: log.log }, call);
    this.#messages = messages[Symbol.asyncIterator]();
  }

  /** @returns a promise only if the next entry has to be fetched */
  advance(): Promise<void> | undefined {
    this.entry = undefined;
    // Skips lines that are not valid entries.
    while (!this.entry && this.#index < this.#lines.length) {
      this.entry = toAuditEntry(this.log.node, this.#lines[this.#index] ?? "");
      this.#index += 1;
    }
    return this.entry ? undefined : this.#fetch();
  }

  async #fetch(): Promise<void> {
    const onSilence = () => {
      this.error = unavailable(`it has not answered for ${silenceMsMax / 1000} s`);
      this.#stop.abort();
    };
    const cancelTimer = this.#clock.after(silenceMsMax, onSilence);
    try {
      const next = await this.#messages.next();
      if (next.done === true) return;
      this.#lines = next.value.entries;
      this.#index = 0;
    } catch (thrown) {
      this.error ??= QuorumError.from(thrown);
      return;
    } finally {
      cancelTimer();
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
function throwIfAnyFailed(failures: readonly NodeError[], askedCount: number): void {
  const [first] = failures;
  if (!first) return;
  if (failures.length === askedCount || first.error.code === "cancelled") throw first.error;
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
    furtherKeys: [],
    keysOfPerson: [],
  };
}

function checkTime(name: string, ms: number): number {
  if (Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw invalidArgument(`${name} must be a time in ms since 1970, got ${ms}`);
}
