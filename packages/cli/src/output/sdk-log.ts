import type { Clock, Log, LogFields } from "@quorumfs/core";

// After this long, a user starts to wonder what is happening.
const retryNoticeAfterMs = 2000;
const retryNoticeEveryMs = 5000;
// Several times the operations that a command has in flight.
const refusedMax = 1000;

/** A log that prints nothing, except the reason for retries once a command has been waiting for a while. */
export function retryNotices(clock: Clock, print: (line: string) => void): Log {
  const startedAtMs = clock.nowMs();
  let lastNoticeAtMs = -Infinity;
  // A busy DataNode paces a job by refusing an operation now and then. That is news only if the same one keeps waiting.
  const refusedAtMs = new Map<unknown, number>();
  const firstRefusalMs = (operation: unknown, nowMs: number): number => {
    if (refusedAtMs.size >= refusedMax) refusedAtMs.clear();
    return refusedAtMs.getOrInsert(operation, nowMs);
  };
  const log: Log = {
    debug(event: string, fields?: LogFields) {
      if (event !== "operation.retried") return;
      const nowMs = clock.nowMs();
      const sinceMs = fields?.code === "resource_exhausted" ? firstRefusalMs(fields.operation, nowMs) : startedAtMs;
      if (nowMs - sinceMs < retryNoticeAfterMs || nowMs - lastNoticeAtMs < retryNoticeEveryMs) return;
      lastNoticeAtMs = nowMs;
      print(`quorumfs: still trying to ${String(fields?.operation)}: ${String(fields?.error)}`);
    },
    info: () => undefined,
    warn: () => undefined,
    error: () => undefined,
    child: () => log,
  };
  return log;
}

/** Turns everything that the SDK logs, such as retries and lost connections, into lines for `--verbose`. */
export function verboseLog(print: (line: string) => void): Log {
  const write = (event: string, fields: LogFields = {}): void =>
    print([event, ...Object.entries(fields).map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(" "));
  const log: Log = { debug: write, info: write, warn: write, error: write, child: () => log };
  return log;
}

/** Picks out the SDK's warnings that content is less protected than the user thinks, which no flag silences. */
export function withWarnings(inner: Log, print: (text: string) => void): Log {
  const printed = new Set<string>();
  const warn = (text: string): void => {
    if (!printed.has(text)) print(text);
    printed.add(text);
  };
  const log: Log = {
    ...inner,
    warn(event, fields) {
      const reason = String(fields?.reason);
      if (event === "bucket.not-confirmed") warn(reason);
      else inner.warn(event, fields);
    },
    child: () => log,
  };
  return log;
}
