/** Starts a SuperNode, DataNode or gateway, which loads its code while its join token is on the way. */
import { noop, Pace, QuorumError } from "@quorumfs/core";
import { commandScript, processClock, systemClock } from "@quorumfs/platform";
import { errorOfExit, type SharedStart, startChild, startInProcess, type Supervised } from "@quorumfs/service/process";
import type { Role } from "../flags.js";

/** Each of our processes gives up on stopping gracefully after 15 s. */
export const stopGraceMs = 16_000;

export interface Launch {
  readonly args: readonly string[];
  /** The secrets of the named keys. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** The value of `--join`, which may contain a token. Empty: none. Never rejects. */
  readonly join: Promise<string>;
  /** A gateway opens its port only after this. Never rejects. */
  readonly mayServe: Promise<void>;
}

/** Where a role runs. It loads the code that this process needs for that, and returns what starts the role. */
export type Place = (role: Role) => Promise<(launch: Launch) => Supervised>;

/** @param prepare gets a signal that is aborted when the role is stopped or has exited */
export function startRole(role: Role, place: Place, prepare: (signal: AbortSignal) => Promise<Launch>): Supervised {
  const stopping = new AbortController();
  let running: Supervised | undefined;
  const started = prepare(stopping.signal).then(async (launch) => {
    const run = await place(role);
    stopping.signal.throwIfAborted();
    running = run(launch);
    void running.exited.then(() => stopping.abort());
    return running;
  });
  const ready = started.then((one) => one.ready);
  ready.catch(noop);
  return {
    ready,
    exited: started.then(
      (one) => one.exited,
      (thrown: unknown) => QuorumError.from(thrown),
    ),
    stop: async () => {
      stopping.abort();
      await running?.stop();
    },
  };
}

/** Each role decides for itself when it rests. What belongs to the whole process rests with the DataNode. */
export const thisProcess: Place = async (role) => {
  const clock = { ...systemClock(), pace: new Pace(systemClock()) };
  switch (role) {
    case "supernode": {
      const { superNodeRole } = await import("../supernode/adapters/role.js");
      return (launch) => startInProcess(superNodeRole, { ...startOf(launch), clock });
    }
    case "datanode": {
      const { dataNodeRole } = await import("@quorumfs/datanode/role");
      return (launch) => startInProcess(dataNodeRole, { ...startOf(launch), clock: processClock() });
    }
    case "s3": {
      const { gatewayRole } = await import("@quorumfs/s3-gateway/role");
      return (launch) => startInProcess(gatewayRole, { ...startOf(launch), clock });
    }
  }
};

export const ownProcess: Place = (role) => Promise.resolve((launch) => spawn(role, launch));

export function passOnLine(line: string): void {
  process.stderr.write(`${line}\n`);
}

function startOf({ args, environment, join, mayServe }: Launch): Omit<SharedStart, "clock"> {
  return { args, environment: join.then((value) => ({ ...environment, QUORUMFS_JOIN: value })), mayServe };
}

function spawn(role: Role, launch: Launch): Supervised {
  const { args, environment, mayServe } = startOf(launch);
  const child = startChild(commandScript(`quorumfs-${role}`), args, {
    later: environment.then((variables) => ({ environment: variables, mayServe })),
    onLine: passOnLine,
  });
  return {
    ready: child.ready.then(() => role),
    // `hasEnded`: the child chose to stop, as when it has left the cluster, and must not be restarted.
    exited: child.exited.then((exit) => (child.hasEnded ? "left" : errorOfExit(exit))),
    stop: () => child.stop(stopGraceMs),
  };
}
