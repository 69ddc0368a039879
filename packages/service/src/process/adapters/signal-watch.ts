import { constants } from "node:os";
import { isatty } from "node:tty";
import { noop } from "@quorumfs/core";

type StopSignal = "SIGINT" | "SIGTERM" | "SIGHUP";

/** npm passes on the SIGINT that the terminal has sent to both of us, so one Ctrl-C arrives twice within this time. */
const echoMs = ["start", "npx"].includes(process.env["npm_lifecycle_event"] ?? "") ? 500 : 0;

/**
 * Handles this process's signals. Its listeners stay installed throughout, because Node.js drops a signal that arrives
 * while one listener is being replaced by another.
 */
export class SignalWatch {
  readonly #name: string;
  readonly #signals: StopSignal[] = ["SIGINT", "SIGTERM"];
  /** Set while the service runs, and so can stop in good order. */
  #onStop: ((reason: string) => void) | undefined;
  #isClosing = false;
  #interruptedAtMs = -Infinity;

  /** @param name of the command */
  constructor(name: string) {
    this.#name = name;
    // Node.js forgets that `nohup` has told it to ignore SIGHUP. But `nohup` also takes the output off the terminal.
    if (isatty(1) || isatty(2)) this.#signals.push("SIGHUP");
    else process.on("SIGHUP", noop);
  }

  begin(): void {
    for (const signal of this.#signals) process.on(signal, () => this.#onSignal(signal));
  }

  /** Like a first SIGTERM. It never counts as a second signal. */
  stop(reason: string): void {
    if (this.#onStop) this.#onStop(reason);
    else if (!this.#isClosing) quit("SIGTERM");
  }

  /** Resolves with the reason at the next signal, instead of exiting. Any later signal ends the process at once. */
  next(): Promise<string> {
    return new Promise((resolve) => {
      this.#onStop = (reason) => {
        this.quitFromNowOn();
        resolve(reason);
      };
    });
  }

  /** SIGINT and SIGTERM end the process at once. */
  quitFromNowOn(): void {
    this.#isClosing = true;
    this.#onStop = undefined;
  }

  #onSignal(signal: StopSignal): void {
    if (signal === "SIGINT") {
      if (performance.now() - this.#interruptedAtMs < echoMs) return;
      this.#interruptedAtMs = performance.now();
    }
    const reason =
      signal === "SIGHUP" ? "it got SIGHUP; to outlive its terminal, start it with nohup" : `it got ${signal}`;
    if (this.#onStop) return this.#onStop(reason);
    // When a terminal closes, both the shell and the kernel send this signal.
    if (signal === "SIGHUP" && this.#isClosing) return;
    process.stderr.write(`${this.#name}: stopping at once, because ${reason}\n`);
    quit(signal);
  }
}

function quit(signal: StopSignal): never {
  process.exit(128 + constants.signals[signal]);
}
