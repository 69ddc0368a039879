import { fstatSync, type Stats, writeSync } from "node:fs";
import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { unlessThrown } from "@quorumfs/core";
import { isNodeError, localError, protectOutput } from "@quorumfs/platform";
import { OutputClosed, type Terminal } from "../terminal.js";
import { printable } from "../output/wording.js";
import { openScreen } from "./open-screen.js";
import { type Display, progressDisplay } from "./progress-display.js";

/** The process's own standard streams. */
export function processTerminal(): Terminal {
  let isClosed = false;
  const isFile = statOf(process.stdout.fd)?.isFile() ?? false;
  let display: Display | undefined;
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      // EPIPE means that the reader has exited. There is nowhere to report other output errors.
      if (stream === process.stdout && error.code === "EPIPE") isClosed = true;
    });
  }
  return {
    columns: process.stdout.isTTY ? process.stdout.columns : 80,
    hasColours: process.stdout.isTTY && process.stdout.hasColors(),
    screen: openScreen,
    protectOutput,
    write: (data) =>
      new Promise((resolve, reject) => {
        if (isClosed) return reject(new OutputClosed());
        if (isFile) return resolve(writeToFile(data));
        if (process.stdout.isTTY) display?.hide();
        process.stdout.write(data, (error) => (error ? reject(toOutputError(error)) : resolve()));
      }),
    writeError: (line) => {
      display?.hide();
      process.stderr.write(`${line}\n`);
    },
    get inputIsPipe() {
      return statOf(0)?.isFIFO() ?? false;
    },
    input: () => process.stdin,
    progress: (line) => {
      if (!process.stderr.isTTY) return () => undefined;
      const newDisplay = progressDisplay((columns) => printable(line(columns)));
      display = newDisplay;
      return () => {
        newDisplay.stop();
        display = undefined;
      };
    },
    ask: async (question, { hidden }) => (isInteractive() ? ask(printable(question), hidden) : undefined),
    confirm: async (question) =>
      isInteractive() ? /^y(es)?$/i.test(await ask(`${printable(question)} [y/N] `, false)) : undefined,
  };
}

function isInteractive(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY;
}

async function ask(question: string, hidden: boolean): Promise<string> {
  let isMuted = false;
  // readline echoes input by writing it to this stream, so muting the stream hides the input.
  const output = new Writable({
    write: (text: Buffer, _encoding, done) => {
      if (!isMuted) process.stderr.write(text);
      done();
    },
  });
  const prompt = createInterface({ input: process.stdin, output, terminal: true });
  // readline intercepts Ctrl-C; pass it on to the process's handler.
  prompt.on("SIGINT", () => process.kill(process.pid, "SIGINT"));
  try {
    const closed = new Promise<string>((resolve) => prompt.once("close", () => resolve("")));
    const answer = prompt.question(question);
    isMuted = hidden;
    return (await Promise.race([answer, closed])).trim();
  } finally {
    prompt.close();
    if (hidden) process.stderr.write("\n");
  }
}

function statOf(fd: number): Stats | undefined {
  return unlessThrown(() => fstatSync(fd));
}

/** Node.js treats a partial write to a file as complete, so a full disk would go unnoticed. */
function writeToFile(data: string | Uint8Array): void {
  const bytes = typeof data === "string" ? Buffer.from(data) : data;
  try {
    for (let at = 0; at < bytes.length;) at += writeSync(process.stdout.fd, bytes, at);
  } catch (error) {
    throw toOutputError(error);
  }
}

function toOutputError(error: unknown): Error {
  return isNodeError(error) && error.code === "EPIPE"
    ? new OutputClosed()
    : localError("cannot write to standard output", error);
}
