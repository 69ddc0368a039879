import { isatty } from "node:tty";
import { connect } from "@quorumfs/client";
import { installedVersion, openFilesMax, systemClock, tidyEnvironment } from "@quorumfs/platform";
import { openTracing, type Tracing } from "@quorumfs/service/tracing";
import { tuneHeapSoon } from "./adapters/heap.js";
import { commandArguments } from "./adapters/mount-process.js";
import { processTerminal } from "./adapters/terminal.js";
import { textArguments } from "./adapters/text-arguments.js";
import { uploadCheckpoints } from "./adapters/upload-checkpoints.js";
import { commandsFor } from "./commands/needed.js";
import { runCommandLine } from "./run.js";

tidyEnvironment(process.env);

// Most operations in flight finish within this time, which avoids an unknown outcome.
const graceMs = 500;
// For a command that does not connect.
const untunedMsMax = 1000;

// On a signal, `stopping` keeps new work from starting; `graceMs` later, `interrupt` aborts the work in progress.
const stopping = new AbortController();
const interrupt = new AbortController();
let signalExitCode = 130;
// Set by a command that ends by itself after a signal, however long that takes.
let isExitDelayed = false;
// Node.js forgets that `nohup` has told it to ignore SIGHUP. But `nohup` also takes all streams off the terminal.
const hasTerminal = [0, 1, 2].some(isatty);
// Handle every signal that would end the process, so that unfinished files get removed.
for (const [signal, code] of [
  ["SIGHUP", 129],
  ["SIGINT", 130],
  ["SIGQUIT", 131],
  ["SIGTERM", 143],
] as const) {
  process.on(signal, () => {
    if (signal === "SIGHUP" && !hasTerminal) return;
    // A second signal means that the user does not want to wait.
    if (stopping.signal.aborted) process.exit(code);
    signalExitCode = code;
    stopping.abort();
    setTimeout(() => interrupt.abort(), graceMs);
    // For work that cannot be aborted, such as waiting for standard input.
    if (!isExitDelayed) setTimeout(() => process.exit(code), 2 * graceMs);
  });
}

// The clock's timers are unref'd, so Node.js would exit while a command is waiting for one.
setInterval(() => undefined, 2 ** 31 - 1);

// The bundle is CommonJS, which has no top-level await.
void main(commandArguments(textArguments()));

async function main(args: readonly string[]): Promise<void> {
  const version = installedVersion();
  const commands = await commandsFor(args);
  tuneHeapSoon(untunedMsMax);
  let tracing: Tracing | undefined;

  const exitCode = await runCommandLine({
    version,
    commands,
    args,
    environment: process.env,
    terminal: processTerminal(),
    clock: systemClock(),
    checkpoints: uploadCheckpoints(process.env),
    filesMax: openFilesMax(),
    connectTo: async (options) => {
      tracing ??= await openTracing({ environment: process.env, serviceName: "quorumfs", version });
      const client = await connect({ ...options, tracer: tracing.tracer });
      tuneHeapSoon();
      return client;
    },
    stopping: stopping.signal,
    signal: interrupt.signal,
    delayExit: () => (isExitDelayed = true),
  });
  await tracing?.close();
  // Handles that are still open, such as a pipe on standard input, must not keep the process alive.
  process.exit(exitCode === 130 ? signalExitCode : exitCode);
}
