/** The entry point of a worker process, which runs one session for its parent and exits with it. */
import { assert, QuorumError } from "@quorumfs/core";
import type { FromWorker, ToWorker } from "../processes/messages.js";
import type { LocalSession } from "../run/local-session.js";
import type { Session, SessionResult } from "../run/session.js";
import { localSession } from "./local-session.js";

const progressIntervalMs = 200;
/** Operations per message: about 500 KB, so that progress messages are not held up. */
const operationsPerMessage = 5_000;

let session: LocalSession | undefined;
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
      session = localSession(message.share);
      reportProgress(session);
      await session.prepare();
      send({ kind: "prepared" });
      break;
    case "run":
      assert(session !== undefined, "run comes after prepare");
      await finish(await session.run());
      break;
    case "stop":
      session?.stop();
      break;
  }
}

function reportProgress(source: Session): void {
  progressTimer = setInterval(
    () => send({ kind: "progress", progress: source.progress, live: source.live }),
    progressIntervalMs,
  );
}

async function finish({ history, ...result }: SessionResult): Promise<void> {
  clearInterval(progressTimer);
  for (let offset = 0; offset < history.length; offset += operationsPerMessage) {
    send({ kind: "history", operations: history.slice(offset, offset + operationsPerMessage) });
  }
  send({ kind: "done", result });
  await session?.close();
}

function send(message: FromWorker): void {
  process.send?.(message);
}
