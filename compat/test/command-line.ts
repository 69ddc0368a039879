import { spawn } from "node:child_process";
import { ownEnvironment } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { binaries, binaryScript } from "./clone.js";
import { type ObjectShape, type Shape, shapeOf } from "./shape.js";

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Commands at a time; more would only wait for each other. */
const parallel = 3;

export interface Place {
  readonly directory: string;
  /** A built release whose binary runs. Default: today's code. */
  readonly root?: string | undefined;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Checkpoints of uploads, contexts and logins go to the directory. */
function environmentAt({ directory, environment }: Place) {
  return { ...ownEnvironment(), XDG_STATE_HOME: directory, XDG_CONFIG_HOME: directory, ...environment };
}

/** Such a command gets a Ctrl-C once it has printed something. */
const isEndless = (words: readonly string[]) => words[1] === "events" && words.includes("--follow");

/** Runs a command line as a process of its own. */
export function run(words: readonly string[], place: Place): Promise<Ended> {
  const [name, ...args] = words;
  const binary = binaries.find((each) => each === name);
  if (binary === undefined) throw new Error(`${name} is none of our binaries`);
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [binaryScript(binary, place.root), ...args], {
      ...{ cwd: place.directory, env: environmentAt(place) },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let [stdout, stderr] = ["", ""];
    child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    if (isEndless(words)) child.stdout.once("data", () => child.kill("SIGINT"));
    child.once("error", reject).once("close", (code) => resolve({ code, stdout, stderr }));
  });
}

/**
 * Today's `quorumfs` runs in the test's process, since starting one for each line takes ten times as long. So this
 * process takes on the place's directory and variables until `action` ends, and calls must not overlap.
 */
async function at<T>(place: Place, action: (runLine: (line: string) => Promise<Ended>) => Promise<T>): Promise<T> {
  const [directory, environment] = [process.cwd(), process.env];
  process.chdir(place.directory);
  process.env = environmentAt(place);
  try {
    return await action((line) => {
      const words = line.split(" ");
      const needsProcess = words[0] !== "quorumfs" || place.root !== undefined || isEndless(words);
      return needsProcess ? run(words, place) : runInProcess(words.slice(1), process.env);
    });
  } finally {
    process.env = environment;
    process.chdir(directory);
  }
}

/** Runs a line of `quorumfs` that must succeed. */
export async function quorumfs(line: string, place: Place): Promise<Ended> {
  const ended = await at(place, (runLine) => runLine(`quorumfs ${line}`));
  if (ended.code !== 0) throw new Error(`${line} ended with code ${ended.code}: ${ended.stderr}`);
  return ended;
}

/**
 * Runs groups of command lines in order, those of one group side by side. The cluster's address replaces ENDPOINT.
 *
 * @returns how each line ended
 */
export function outcomesOf(groups: readonly (readonly string[])[], place: Place): Promise<ObjectShape> {
  return at(place, async (runLine) => {
    const outcomes: Record<string, Shape> = Object.fromEntries(groups.flat().map((line) => [line, {}]));
    for (const group of groups) {
      const left = group.values();
      const worker = async () => {
        for (const line of left) {
          const ended = await runLine(line.replaceAll("ENDPOINT", place.environment["QUORUMFS_ENDPOINT"]));
          // Whether doctor finds errors depends on the machine.
          outcomes[line] = outcomeOf(line.startsWith("quorumfs doctor") ? { ...ended, code: 0 } : ended);
        }
      };
      await Promise.all(Array.from({ length: parallel }, worker));
    }
    return outcomes;
  });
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
