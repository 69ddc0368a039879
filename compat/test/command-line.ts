import { type ChildProcess, fork, spawn } from "node:child_process";
import { on } from "node:events";
import { join } from "node:path";
import { ownEnvironment } from "@quorumfs/test-support";
import { binaries, binaryScript, compatDirectory } from "./clone.js";
import { type ObjectShape, type Shape, shapeOf } from "./shape.js";

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Processes at a time; more would only wait for each other. */
const parallel = 3;

interface Place {
  readonly directory: string;
  /** A built clone whose binary runs. Default: this one. */
  readonly root?: string | undefined;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Checkpoints of uploads, contexts and logins go to the directory. */
function optionsFor({ directory, environment }: Place) {
  return {
    cwd: directory,
    env: { ...ownEnvironment(), XDG_STATE_HOME: directory, XDG_CONFIG_HOME: directory, ...environment },
  };
}

/** Runs a command line as a process of its own. */
export function run(words: readonly string[], place: Place): Promise<Ended> {
  const [name, ...args] = words;
  const binary = binaries.find((each) => each === name);
  if (binary === undefined) throw new Error(`${name} is none of our binaries`);
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [binaryScript(binary, place.root), ...args], {
      ...optionsFor(place),
      stdio: ["ignore", "pipe", "pipe"],
    });
    let [stdout, stderr] = ["", ""];
    child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    child.once("error", reject).once("close", (code) => resolve({ code, stdout, stderr }));
  });
}

/** Runs `action` for a few items at a time. The results are in the order of the items. */
export async function each<T, R>(items: readonly T[], action: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const left = items.entries();
  const worker = async () => {
    for (const [index, item] of left) results[index] = await action(item);
  };
  await Promise.all(Array.from({ length: parallel }, worker));
  return results;
}

/** Runs command lines against one cluster, whose address replaces ENDPOINT in them. */
export class Commands {
  readonly #place: Place;
  readonly #endpoint: string;
  readonly #child: ChildProcess;
  #count = 0;

  constructor({ endpoint, directory, environment }: Place & { readonly endpoint: string }) {
    this.#endpoint = endpoint;
    this.#place = { directory, environment: { QUORUMFS_ENDPOINT: endpoint, ...environment } };
    const script = join(compatDirectory, "../packages/cli/test/programs/serve-commands.mjs");
    this.#child = fork(script, { ...optionsFor(this.#place), execArgv: [] });
  }

  /** Runs them side by side. @returns how each of them ended */
  async outcomesOf(lines: readonly string[]): Promise<ObjectShape> {
    const outcomes = await each(lines, async (line) => {
      const words = line.replaceAll("ENDPOINT", this.#endpoint).split(" ");
      const ended = await (words[0] === "quorumfs" ? this.#run(words.slice(1)) : run(words, this.#place));
      // Whether doctor finds errors depends on the machine.
      return [line, outcomeOf(words[1] === "doctor" ? { ...ended, code: 0 } : ended)] as const;
    });
    return Object.fromEntries(outcomes);
  }

  async #run(args: readonly string[]): Promise<Ended> {
    const id = (this.#count += 1);
    // It gets a Ctrl-C once it has printed something.
    const endless = args[0] === "events" && args.includes("--follow");
    this.#child.send({ id, args, endless });
    for await (const [answer] of on(this.#child, "message", { close: ["exit"] })) if (answer.id === id) return answer;
    throw new Error(`the process ended during quorumfs ${args.join(" ")}`);
  }

  close(): void {
    this.#child.kill();
  }
}

/** How a command line ended, and the shapes of its results and its error. */
export function outcomeOf({ code, stdout, stderr }: Ended): Shape {
  const result = documentIn(stdout);
  const error = documentIn(stderr);
  return {
    code: String(code),
    ...(result !== undefined && { result: shapeOf(result) }),
    ...(error !== undefined && { error: shapeOf(error) }),
  };
}

/** The first JSON document, whether it is indented or on one line; undefined if there is only text for people. */
function documentIn(text: string): unknown {
  for (const part of [text, text.slice(0, text.indexOf("\n}\n") + 2), ...text.split("\n")]) {
    if (!/^[[{]/.test(part)) continue;
    try {
      return JSON.parse(part) as unknown;
    } catch {
      // Part of a larger document, or of a text.
    }
  }
  return undefined;
}
