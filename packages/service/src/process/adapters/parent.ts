/**
 * The child's side of `startChild`. The parent holds the other end of our stdin. It may start us before it knows all our
 * settings, so that loading the code overlaps with whatever it waits for. It then sends two lines: the remaining
 * variables as JSON, and an empty one once we may serve.
 */
import { createInterface } from "node:readline";

/** Set by the parent. Not meant for users, so they have no flags. */
export const exitWithParentVariable = "QUORUMFS_EXIT_WITH_PARENT";
export const waitForParentVariable = "QUORUMFS_WAIT_FOR_PARENT";

export interface Parent {
  /** The variables that came late. They have been added to `process.env`, for our own children. */
  readonly environment: Promise<Readonly<Record<string, string>>>;
  readonly mayServe: Promise<void>;
}

export function hasParent(): boolean {
  return process.env[exitWithParentVariable] === "1";
}

/** When the parent dies, even by kill -9, our stdin closes, which is treated as SIGTERM. */
export function followParent(): Parent {
  const waits = hasParent() && process.env[waitForParentVariable] === "1";
  delete process.env[waitForParentVariable];
  const end = () => process.kill(process.pid, "SIGTERM");
  if (hasParent()) process.stdin.once("end", end).once("error", end).resume();
  if (!waits) return { environment: Promise.resolve({}), mayServe: Promise.resolve() };
  const listeners: ((line: string) => void)[] = [];
  const nextLine = () => new Promise<string>((resolve) => listeners.push(resolve));
  createInterface({ input: process.stdin }).on("line", (line) => listeners.shift()?.(line));
  return {
    environment: nextLine().then((line) => {
      const environment = JSON.parse(line) as Record<string, string>;
      Object.assign(process.env, environment);
      return environment;
    }),
    mayServe: nextLine().then(() => undefined),
  };
}
