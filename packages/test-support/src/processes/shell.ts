import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { stripVTControlCharacters } from "node:util";

const startLines = { bash: "bash --norc --noprofile -i", zsh: "zsh -f -i +o promptsp" };
export type ShellName = keyof typeof startLines;

/** The pseudo-terminal comes from `script` of util-linux. */
export function canRun(shell: ShellName): boolean {
  return ["script", shell].every((program) => spawnSync(program, ["--version"]).status === 0);
}

/** An interactive shell on a pseudo-terminal. The test presses keys and reads the screen. */
export class Shell implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams;
  #unread = "";

  /** @param home also the working directory; its `bin` is on the PATH */
  constructor(name: ShellName, home: string) {
    const PATH = `${home}/bin:${dirname(process.execPath)}:${process.env["PATH"]}`;
    const env = { PATH, HOME: home, SHELL: "/bin/sh", TERM: "xterm", LC_ALL: "C.UTF-8" };
    const line = `stty cols 500 rows 50; exec ${startLines[name]}`;
    this.#child = spawn("script", ["--quiet", "--command", line, "/dev/null"], { cwd: home, env });
    this.#child.stdout.setEncoding("utf8").on("data", (text: string) => (this.#unread += text));
  }

  /** Sets a prompt that shows the exit code. */
  async ready(): Promise<this> {
    await this.run(`if [ -n "$ZSH_VERSION" ]; then PS1='[exit %?] '; else PS1='[exit $?] '; fi`);
    return this;
  }

  type(keys: string): void {
    this.#child.stdin.write(keys);
  }

  /** Types a line, which may contain tabs, and waits for the next prompt. */
  async run(line: string): Promise<{ readonly code: number; readonly out: string }> {
    this.type(`${line}\r`);
    const [, out = "", code] = await this.sees(/\n([^]*)\[exit (\d+)\] $/);
    return { code: Number(code), out };
  }

  /** Waits until the output since the last call matches the pattern. */
  async sees(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const screen = stripVTControlCharacters(this.#unread.replaceAll("\x07", "")).replaceAll("\r", "");
      const match = pattern.exec(screen);
      if (match) {
        this.#unread = "";
        return match;
      }
      await once(this.#child.stdout, "data", { signal: AbortSignal.timeout(50_000) }).catch(() => {
        throw new Error(`waited for ${pattern}, but the terminal shows:\n${screen}`);
      });
    }
  }

  /** Hangs up, which ends the shell and its commands. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "close");
  }
}
