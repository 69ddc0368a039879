/** The slow clients of `slow.ts`, in a process of their own, so that they do not delay the client that is timed. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { TaskReply } from "../task-process.js";
import { type Credentials, S3Client } from "./client.js";
import type { Endpoint, Pace } from "./http-connection.js";

export interface SlowTask {
  readonly kind: "transfer";
  readonly endpoint: Endpoint;
  readonly credentials: Credentials;
  readonly clients: number;
  /** Bytes a second, of each transfer. */
  readonly rate: number;
  readonly seconds: number;
  readonly downloadBytes: number;
}

/** The error of each transfer that has failed. */
export type SlowOutcome = readonly string[];

/** A gateway disconnects a client that pauses for a minute. */
const pauseMsMax = 40_000;

async function transfer(task: SlowTask): Promise<SlowOutcome> {
  const { endpoint, credentials, clients, rate, seconds } = task;
  const [upload, download] = [randomBytes(rate * seconds), randomBytes(task.downloadBytes)];
  using fast = new S3Client(endpoint, credentials);
  await fast.put("download", download);
  const run = async (index: number, action: (client: S3Client) => Promise<void>): Promise<void> => {
    // The clients start one by one, within 40 % of their slow time.
    await sleep((index / clients) * seconds * 400);
    using client = new S3Client({ ...endpoint, pace: paceOf(task, index % 4 === 3) }, credentials);
    await action(client);
  };
  const transfers = Array.from({ length: clients }, (_, index) => [
    run(index, (client) => client.put(`slow/${index}`, upload).then(() => client.verify(`slow/${index}`, upload))),
    run(index, (client) => client.verify("download", download)),
  ]);
  const outcomes = await Promise.allSettled(transfers.flat());
  return outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [String(outcome.reason)] : []));
}

/** Keeps to the rate, or moves half of an upload at once and then pauses. After `seconds`, it goes at full speed. */
function paceOf({ rate, seconds }: SlowTask, pauses: boolean): Pace {
  const startMs = performance.now();
  let movedBytes = 0;
  return (bytes) => {
    movedBytes += bytes;
    const share = Math.min(1, movedBytes / (rate * seconds));
    const dueMs = startMs + (pauses ? Math.round(share) : share) * seconds * 1000;
    return Math.min(pauseMsMax, dueMs - performance.now());
  };
}

process.on("message", (task: SlowTask) => {
  const reply = (message: TaskReply<SlowOutcome>): void => void process.send?.(message);
  transfer(task).then(
    (done) => reply({ done }),
    (error: unknown) => reply({ failed: String(error) }),
  );
});
process.on("disconnect", () => process.exit());
