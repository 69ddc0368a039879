/** The entry point of a worker process, which runs one runner for its parent and exits with it. */
import { assert, QuorumError } from "@quorumfs/core";
import type { FromWorker, ToWorker } from "../processes/messages.js";
import type { LocalRunner } from "../run/local-runner.js";
import type { Runner, RunnerResult } from "../run/runner.js";
import { localRunner } from "./local-runner.js";

const progressIntervalMs = 200;
/** Operations per message: about 500 KB, so that progress messages are not held up. */
const operationsPerMessage = 5_000;

let runner: LocalRunner | undefined;
let progressTimer: NodeJS.Timeout | undefined;

process.on("message", (message: ToWorker) => {
  handle(message).catch((thrown: unknown) => {
    const { code, message: text } = QuorumError.from(thrown);
    send({ kind: "failed", code, message: text });
  });
});
process.on("disconnect", () => process.exit(0));
// Ctrl-C on a terminal reaches every process; the parent decides when to stop.
process.on("SIGINT", () => undefined);

async function handle(message: ToWorker): Promise<void> {
  switch (message.kind) {
    case "prepare":
      runner = localRunner(message.share);
      reportProgress(runner);
      await runner.prepare();
      send({ kind: "prepared" });
      break;
    case "run":
      assert(runner !== undefined, "run comes after prepare");
      await finish(await runner.run());
      break;
    case "stop":
      runner?.stop();
      break;
  }
}

function reportProgress(source: Runner): void {
  progressTimer = setInterval(
    () => send({ kind: "progress", progress: source.progress, live: source.live }),
    progressIntervalMs,
  );
}

async function finish({ history, ...result }: RunnerResult): Promise<void> {
  clearInterval(progressTimer);
  for (let offset = 0; offset < history.length; offset += operationsPerMessage) {
    send({ kind: "history", operations: history.slice(offset, offset + operationsPerMessage) });
  }
  send({ kind: "done", result });
  await runner?.close();
}

function send(message: FromWorker): void {
  process.send?.(message);
}
