import type { Log, LogFields } from "@quorumfs/core";

/** Turns all that the SDK logs, such as retries and lost connections, into lines for `--verbose`. */
export function verboseLog(say: (line: string) => void): Log {
  const write = (event: string, fields: LogFields = {}): void =>
    say([event, ...Object.entries(fields).map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(" "));
  const log: Log = { debug: write, info: write, warn: write, error: write, child: () => log };
  return log;
}
