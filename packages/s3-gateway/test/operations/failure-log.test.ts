import { expect, test } from "@jest/globals";
import type { Log, LogFields } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { FailureLog } from "../../src/operations/failure-log.js";

test("logs at most 20 failures a second and reports how many were suppressed", async () => {
  const lines: (LogFields | undefined)[] = [];
  const ignore = (): void => undefined;
  const warn = (_event: string, fields?: LogFields): void => void lines.push(fields);
  const log: Log = { debug: ignore, info: ignore, warn, error: ignore, child: () => log };
  const clock = new VirtualClock();
  const failures = new FailureLog({ clock, log });
  for (let request = 0; request < 50; request += 1) failures.warn("s3.request-failed", { request });
  expect(lines).toHaveLength(20);
  await clock.advance(1000);
  failures.warn("s3.request-failed", { request: 50 });
  failures.warn("s3.request-failed", { request: 51 });
  expect(lines.slice(20)).toEqual([{ request: 50, leftOut: 30 }, { request: 51 }]);
});
