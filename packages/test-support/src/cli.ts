import { mkdtempSync, rmSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { connect, type ConnectOptions, type QuorumFs } from "@quorumfs/client";
import { systemClock } from "@quorumfs/platform";
import { VirtualClock } from "./fakes/index.js";
import { ownEnvironment } from "./processes/program.js";
import type { LocalDigests } from "../../cli/src/adapters/local-digests.js";
import { uploadCheckpoints } from "../../cli/src/adapters/upload-checkpoints.js";
import { commands } from "../../cli/src/commands/index.js";
import { runCommandLine } from "../../cli/src/run.js";
import { OutputClosed, type Terminal } from "../../cli/src/terminal.js";

/** Standard streams in memory. */
export class TestTerminal implements Terminal {
  readonly columns = 80;
  readonly hasColours = false;
  readonly inputIsPipe = true;
  readonly #input: readonly string[];
  readonly #fragments: Buffer[] = [];
  err = "";
  /** Standard output closes after this many bytes. */
  takes = Infinity;
  /** The answer to a confirmation prompt; undefined simulates having no terminal. */
  answer: boolean | undefined;
  /** The last progress line. */
  shown = "";

  constructor(input: readonly string[] = []) {
    this.#input = input;
  }

  get out(): string {
    return Buffer.concat(this.#fragments).toString();
  }

  async write(data: string | Uint8Array): Promise<void> {
    if (this.#fragments.reduce((sum, fragment) => sum + fragment.length, 0) >= this.takes) throw new OutputClosed();
    this.#fragments.push(Buffer.from(data));
  }

  writeError(line: string): void {
    this.err += `${line}\n`;
  }

  async *input(): AsyncGenerator<Uint8Array> {
    for (const text of this.#input) yield Buffer.from(text);
  }

  progress(line: (columns: number) => string) {
    return () => void (this.shown = line(this.columns));
  }

  screen() {
    return undefined;
  }

  /** The lines that the user types. */
  typed: string[] = [];

  async ask(question: string): Promise<string | undefined> {
    const line = this.typed.shift();
    if (line !== undefined) this.err += `${question}\n`;
    return line;
  }

  async confirm(question: string): Promise<boolean | undefined> {
    if (this.answer !== undefined) this.err += `${question}\n`;
    return this.answer;
  }
}

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs the command line against an in-memory cluster, in a temporary directory. */
export class CliBench {
  readonly directory = mkdtempSync(join(tmpdir(), "quorumfs-cli-"));
  readonly #cluster: QuorumFs;
  /** The last progress line of the last run. */
  shown = "";

  constructor(cluster: QuorumFs) {
    this.#cluster = cluster;
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  async write(files: Readonly<Record<string, string | Uint8Array>>): Promise<void> {
    for (const [name, content] of Object.entries(files)) {
      await mkdir(dirname(this.path(name)), { recursive: true });
      await writeFile(this.path(name), content);
    }
  }

  /** Text of all files below a directory, by path. */
  async read(name: string): Promise<Readonly<Record<string, string>>> {
    const root = this.path(name);
    const found = await readdir(root, { recursive: true, withFileTypes: true }).catch(() => []);
    const files = found.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
    return Object.fromEntries(
      await Promise.all(files.sort().map(async (path) => [relative(root, path), await readFile(path, "utf8")])),
    ) as Record<string, string>;
  }

  async run(
    args: readonly string[],
    options: {
      readonly input?: readonly string[];
      readonly environment?: Readonly<Record<string, string>>;
      readonly takes?: number;
      readonly answer?: boolean;
      /** Simulates Ctrl-C. */
      readonly stopping?: AbortSignal;
      readonly filesMax?: number;
      readonly digests?: LocalDigests;
      /** Default: a clock that never advances. */
      readonly clock?: VirtualClock;
      /** Default: connects to the in-memory cluster. */
      readonly connectTo?: (options: ConnectOptions) => Promise<QuorumFs>;
    } = {},
  ): Promise<Outcome> {
    const terminal = new TestTerminal(options.input);
    terminal.takes = options.takes ?? Infinity;
    terminal.answer = options.answer;
    const never = new AbortController().signal;
    const code = await runCommandLine({
      version: "1.2.3",
      commands,
      args,
      environment: { XDG_CONFIG_HOME: this.path("config"), ...options.environment },
      terminal,
      clock: options.clock ?? new VirtualClock({ wallMs: 0 }),
      checkpoints: uploadCheckpoints({ XDG_STATE_HOME: this.path("state") }),
      connectTo: options.connectTo ?? (async () => this.#cluster),
      filesMax: options.filesMax,
      digests: options.digests,
      stopping: options.stopping ?? never,
      signal: never,
    });
    this.shown = terminal.shown;
    return { code, out: terminal.out, err: terminal.err };
  }

  close(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/**
 * Runs a command in the test's process, which saves the start of another one. It connects as the real command does, so
 * the arguments or the environment must name the cluster.
 */
export async function runInProcess(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  const bench = new CliBench(undefined);
  const clients: QuorumFs[] = [];
  const connectTo = async (options: ConnectOptions) => {
    const client = await connect(options);
    clients.push(client);
    return client;
  };
  try {
    const { code, out, err } = await bench.run(args, { environment, clock: systemClock(), connectTo });
    return { code, stdout: out, stderr: err };
  } finally {
    await Promise.all(clients.map((client) => client.close()));
    bench.close();
  }
}

/** {@link runInProcess} for a user whose logins, contexts and caches are in `home`. Only one may run at a time. */
export async function runAsUser(home: string, args: readonly string[], variables = {}) {
  const environment = { XDG_CONFIG_HOME: home, XDG_CACHE_HOME: home, ...variables };
  const outer = process.env;
  // The SDK finds its logins through the variables of the process.
  process.env = { ...ownEnvironment(), ...environment };
  return runInProcess(args, environment).finally(() => (process.env = outer));
}
