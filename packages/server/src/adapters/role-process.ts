/** Starts a SuperNode, DataNode or gateway as a child process, which loads its code while its join token is on the way. */
import { noop, QuorumError } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import { type Child, errorOfExit, startChild, type Supervised } from "@quorumfs/service/process";
import type { Role } from "../flags.js";

/** Each of our processes gives up on stopping gracefully after 15 s. */
export const stopGraceMs = 16_000;

export interface Launch {
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** The value of `--join`, which may contain a token. Empty: none. Never rejects. */
  readonly join: Promise<string>;
  /** A gateway opens its port only after this. Never rejects. */
  readonly mayServe: Promise<void>;
}

/** @param prepare gets a signal that is aborted when the process is stopped or has exited */
export function spawnRole(role: Role, prepare: (signal: AbortSignal) => Promise<Launch>): Supervised {
  const stopping = new AbortController();
  let child: Child | undefined;
  const spawned = prepare(stopping.signal).then(({ args, environment = {}, join, mayServe }) => {
    stopping.signal.throwIfAborted();
    child = startChild(commandScript(`quorumfs-${role}`), args, {
      environment,
      later: join.then((value) => ({ environment: { QUORUMFS_JOIN: value }, mayServe })),
      onLine: (line) => process.stderr.write(`${line}\n`),
    });
    void child.exited.then(() => stopping.abort());
    return child;
  });
  const ready = spawned.then((runningChild) => runningChild.ready).then(() => role);
  ready.catch(noop);
  return {
    ready,
    exited: spawned.then(
      async (runningChild) => {
        const exit = await runningChild.exited;
        // `hasEnded`: the child chose to stop, as when it has left the cluster, and must not be restarted.
        return runningChild.hasEnded ? "left" : errorOfExit(exit);
      },
      (thrown: unknown) => QuorumError.from(thrown),
    ),
    stop: async () => {
      stopping.abort();
      await child?.stop(stopGraceMs);
    },
  };
}
