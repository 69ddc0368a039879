/** Runs one of our binaries inside this process, beside others, so that a supervisor can treat it like a child. */
import { type Clock, noop, type QuorumError } from "@quorumfs/core";
import { type Settings, withDefaults } from "../../settings/settings.js";
import { stoppedError } from "../host.js";
import type { Launch } from "../messages.js";
import type { Supervised } from "../supervisor.js";
import { type Binary, closeInTime, exitWithError, printError } from "./run-binary.js";

/** If a service fails to stop, the other services get this long to stop in good order. */
const othersStopMs = 35_000;

/**
 * When `exited` resolves, the service's ports and stores are free. If it cannot be closed, that takes the end of the
 * process. A service that is stopped before it is ready is not waited for, as a child would exit at once.
 */
export function hostHere<S extends Settings, Config>(
  loading: Promise<Binary<S, Config>>,
  launch: Launch,
  clock: Clock,
): Supervised {
  let name = "quorumfs";
  const cleanup = new AsyncDisposableStack();
  const locks = new DisposableStack();
  const stopping = new AbortController();
  const stopped = new Promise<QuorumError>((resolve) => {
    stopping.signal.onabort = () => resolve(stoppedError());
  });
  let isStarting = true;
  const start = async () => {
    const { mayServe = Promise.resolve() } = launch;
    const [binary, values] = await Promise.all([loading, launch.values]);
    ({ name } = binary);
    const config = binary.configOf({ ...values, ...withDefaults(binary.settings, values) });
    stopping.signal.throwIfAborted();
    const unlessStopped = mayServe.then(() => (stopping.signal.aborted ? new Promise<void>(noop) : undefined));
    return binary.start(config, unlessStopped, { isShared: true, clock, cleanup, locks, print: noop });
  };
  const onStuck = (thrown: unknown): void => {
    if (!stopping.signal.aborted) exitWithError(name, thrown);
    printError(name, thrown);
    setTimeout(() => exitWithError(name, thrown), othersStopMs);
  };
  const started = start().finally(() => (isStarting = false));
  const exited = started
    .then(({ ended }) => Promise.race([stopped, ended?.then(() => "left" as const) ?? stopped]))
    .catch((thrown: unknown) => (stopping.signal.aborted ? stopped : printError(name, thrown)))
    .then(async (exit) => {
      await closeInTime({ close: () => cleanup.disposeAsync().then(() => locks.dispose()) }).catch(onStuck);
      return exit;
    });
  const ready = started.then((running) => running.ready ?? "");
  ready.catch(noop);
  return {
    ready,
    exited,
    stop: async () => {
      stopping.abort();
      if (!isStarting) await exited;
    },
  };
}
