import type { CancelTimer, Clock } from "@quorumfs/core";
import { type Party, partyName } from "../faults/party.js";

/** An event in the life of the cluster's processes, for the progress display. */
export type ProcessEvent =
  | { readonly kind: "starting"; readonly member: Party }
  | { readonly kind: "started"; readonly member: Party; readonly tookMs: number; readonly isRestart: boolean }
  /** All processes are up, and the launcher is waiting for the cluster to accept writes. */
  | { readonly kind: "checking" }
  /** A process exited on its own or was killed externally. */
  | {
      readonly kind: "ended";
      readonly member: Party;
      /** `SIGKILL`, or `code 5: the reason`. */
      readonly how: string;
      readonly next:
        | { readonly kind: "restart"; readonly inMs: number }
        /** The process failed to start, and a retry would not help. `command` starts it by hand. */
        | { readonly kind: "left"; readonly command: string };
    }
  | { readonly kind: "stopping" };

export interface ProgressOptions {
  readonly clock: Clock;
  readonly write: (text: string) => void;
  /** A terminal gets a spinner; other outputs get one line per event. */
  readonly terminal: boolean;
}

const frames = ["⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"];
const frameMs = 100;
const clearLine = "\r\u001b[K";

/** Shows the user what the cluster's processes are doing. */
export class Progress {
  readonly #options: ProgressOptions;
  /** When the spinner appeared. */
  #busySinceMs: number | undefined;
  readonly #starting = new Set<Party>();
  #checking = false;
  #stopping = false;
  #frame = 0;
  #cancelTimer: CancelTimer | undefined;

  constructor(options: ProgressOptions) {
    this.#options = options;
  }

  show(event: ProcessEvent): void {
    switch (event.kind) {
      case "starting":
        this.#starting.add(event.member);
        this.#printWithoutSpinner(`starting ${partyName(event.member)} ...`);
        break;
      case "started":
        this.#starting.delete(event.member);
        this.#print(`${partyName(event.member)} is ${event.isRestart ? "back" : "up"} (${seconds(event.tookMs)})`);
        break;
      case "checking":
        this.#checking = true;
        this.#printWithoutSpinner("waiting for the cluster to accept writes ...");
        break;
      case "ended":
        this.#starting.delete(event.member);
        this.#print(describeEnd(event));
        break;
      case "stopping":
        this.#stopping = true;
        this.#printWithoutSpinner("stopping the DataNodes, then the SuperNode ...");
        break;
    }
    this.#refresh();
  }

  /** Removes the spinner, once the cluster is ready or has stopped. */
  done(): void {
    this.#checking = false;
    this.#stopping = false;
    this.#refresh();
  }

  /** The spinner's text. */
  get #activity(): string | undefined {
    if (this.#stopping) return "stopping the DataNodes, then the SuperNode";
    if (this.#starting.size > 0) return `starting ${describeParties([...this.#starting])}`;
    return this.#checking ? "waiting for the cluster to accept writes" : undefined;
  }

  /** Prints a line, unless the output is a terminal, where the spinner says the same. */
  #printWithoutSpinner(line: string): void {
    if (!this.#options.terminal) this.#options.write(`${line}\n`);
  }

  #print(line: string): void {
    this.#options.write(`${this.#options.terminal ? clearLine : ""}${line}\n`);
  }

  #refresh(): void {
    const { terminal, clock, write } = this.#options;
    if (!terminal) return;
    this.#cancelTimer?.();
    const activity = this.#activity;
    if (activity === undefined) {
      write(clearLine);
      this.#busySinceMs = undefined;
      return;
    }
    this.#busySinceMs ??= clock.nowMs();
    this.#frame = (this.#frame + 1) % frames.length;
    write(`${clearLine}${frames[this.#frame] ?? ""} ${activity}  ${seconds(clock.nowMs() - this.#busySinceMs)}`);
    this.#cancelTimer = clock.after(frameMs, () => this.#refresh());
  }
}

/** Summarizes the parties so that they fit on one line. */
function describeParties(parties: readonly Party[]): string {
  const [first] = parties;
  const kind = parties.every((party) => typeof party === "number") ? "DataNodes" : "nodes";
  return parties.length === 1 && first !== undefined ? partyName(first) : `${parties.length} ${kind}`;
}

function describeEnd({ member, how, next }: Extract<ProcessEvent, { kind: "ended" }>): string {
  const name = partyName(member);
  switch (next.kind) {
    case "restart":
      return `${name} exited (${how}); restarting it in ${seconds(next.inMs)}`;
    case "left":
      return `${name} did not restart (${how}); the others keep running. Start it by hand with:\n  ${next.command}`;
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
