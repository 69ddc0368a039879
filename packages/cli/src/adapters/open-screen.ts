import { writeSync } from "node:fs";
import { emitKeypressEvents } from "node:readline";
import type { Screen } from "../terminal.js";

// xterm private modes, which all current terminals support: 1049 alternate screen, 25 cursor, 7 line wrap, 2026
// synchronized output.
const enterSequence = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const leaveSequence = "\x1b[?7h\x1b[?25h\x1b[?1049l";

interface Keypress {
  readonly name?: string;
  readonly ctrl: boolean;
  readonly sequence: string;
}

/** Takes over the terminal. Returns undefined if this process has no terminal that supports a full-screen view. */
export function openScreen(): Screen | undefined {
  const { stdin, stdout } = process;
  if (!stdin.isTTY || !stdout.isTTY || process.env.TERM === "dumb") return undefined;
  const closers: (() => void)[] = [];
  let isOpen = true;
  /** Synchronous, because it also runs during exit, when queued writes are no longer flushed. */
  const restore = (): void => {
    stdin.setRawMode(false);
    writeSync(stdout.fd, leaveSequence);
  };
  const takeOver = (): void => {
    stdin.setRawMode(true);
    stdout.write(enterSequence);
  };
  process.once("exit", restore);
  emitKeypressEvents(stdin);
  takeOver();
  stdin.resume();
  const screen: Screen = {
    get size() {
      // A terminal that does not know its size reports 0.
      return { columns: stdout.columns || 80, rows: stdout.rows || 24 };
    },
    draw: (lines) => {
      if (!isOpen || stdout.writableNeedDrain) return;
      const visibleLines = lines.slice(0, screen.size.rows).map((line) => `${line}\x1b[K`);
      stdout.write(`\x1b[?2026h\x1b[H${visibleLines.join("\r\n")}\x1b[J\x1b[?2026l`);
    },
    onKey: (listener) => {
      const onKeypress = (_text: string | undefined, key: Keypress): void => {
        if (key.ctrl && key.name === "z") suspend();
        else listener(nameOf(key));
      };
      stdin.on("keypress", onKeypress);
      closers.push(() => stdin.off("keypress", onKeypress));
    },
    onResize: (listener) => {
      stdout.on("resize", listener);
      closers.push(() => stdout.off("resize", listener));
    },
    close: () => {
      if (!isOpen) return;
      isOpen = false;
      for (const close of closers) close();
      process.off("exit", restore);
      stdin.pause();
      restore();
    },
  };
  /** Ctrl-Z: return the terminal to the shell, and take it again after `fg`. */
  const suspend = (): void => {
    restore();
    process.once("SIGCONT", () => {
      if (!isOpen) return;
      takeOver();
      stdout.emit("resize");
    });
    process.kill(process.pid, "SIGTSTP");
  };
  return screen;
}

function nameOf({ name, ctrl, sequence }: Keypress): string {
  if (ctrl) return `ctrl-${name ?? ""}`;
  return sequence.length === 1 && sequence > " " ? sequence : (name ?? sequence);
}
