/**
 * Runs several gateways behind one port, since one process uses only one core. The primary process only distributes
 * connections. The workers get the same settings and are independent of each other.
 */
import cluster, { type Worker } from "node:cluster";
import { type Log, noop, QuorumError } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { mergeMetricsTexts } from "@quorumfs/service/metrics";
import {
  carrierOf,
  hostedEnvironment,
  hostRole,
  startOrFail,
  type Supervised,
  Supervisor,
  type Values,
} from "@quorumfs/service/process";

const metricsTimeoutMs = 2_000;

export interface WorkerProcesses {
  readonly port: number;
  /** Whether any worker is accepting requests. */
  readonly areServing: boolean;
  /** The workers' combined metrics. A worker that does not respond is omitted. */
  metricsText(): Promise<string>;
  close(): Promise<void>;
}

/** Whether this process was started by {@link startWorkers}. */
export const isWorker = cluster.isWorker;
/** Undefined unless this process is one. */
export const workerId = cluster.worker?.id;

/** @throws QuorumError if the first worker cannot start; the worker prints details to stderr */
export async function startWorkers({
  count,
  values,
  log,
}: {
  readonly count: number;
  readonly values: Values;
  readonly log: Log;
}): Promise<WorkerProcesses> {
  // A worker of `quorumfs-server` takes the end of its input for the end of its parent, so it gets a pipe.
  cluster.setupPrimary({ args: [], stdio: ["pipe", "ignore", "inherit", "ipc"] });
  let isClosing = false;
  /**
   * The workers by number, from 1 to `count`. A replacement reuses its predecessor's number, to avoid new metric
   * series.
   */
  const serving = new Map<number, Worker>();
  const supervisor = new Supervisor<WorkerProcess>({
    clock: systemClock(),
    random: systemRandom(),
    onExit: ({ number }, { message }) => log.warn("s3.worker-ended", { worker: number, reason: message }),
  });
  const spawners = Array.from({ length: count }, (_, index) => () => ({
    ...startOrFail(() => forkWorker(index + 1, serving, values)),
    number: index + 1,
  }));
  const [address = ""] = await supervisor.startAll(spawners);
  return {
    port: Number(address.slice(address.lastIndexOf(":") + 1)),
    get areServing() {
      return serving.size > 0 && !isClosing;
    },
    metricsText: async () => {
      const pages = Array.from(
        serving,
        async ([number, worker]) => [String(number), await metricsTextOf(worker)] as const,
      );
      return mergeMetricsTexts(new Map(await Promise.all(pages)), "worker");
    },
    close: () => {
      isClosing = true;
      return supervisor.close();
    },
  };
}

interface WorkerProcess extends Supervised {
  readonly number: number;
}

/** Starts a worker and keeps it in `serving` while it listens. */
function forkWorker(number: number, serving: Map<number, Worker>, values: Values): Supervised {
  // Handing a connection to a worker that has just died fails with EPIPE, which must not end the primary.
  const worker = cluster.fork(hostedEnvironment).on("error", noop);
  const hosted = hostRole(carrierOf(worker.process), { values: Promise.resolve(values) }, { clock: systemClock() });
  hosted.ready.then(() => serving.set(number, worker), noop);
  const exited = hosted.exited.then((exit) => {
    serving.delete(number);
    // Its settings have worked before, so no failure is permanent.
    return new QuorumError({ code: "unavailable", message: QuorumError.from(exit).message });
  });
  return { ...hosted, exited };
}

function metricsTextOf(worker: Worker): Promise<string> {
  return new Promise((resolve) => {
    const done = (page: unknown): void => {
      clearTimeout(timer);
      worker.off("message", done);
      resolve(typeof page === "string" ? page : "");
    };
    const timer = setTimeout(done, metricsTimeoutMs);
    worker.on("message", done);
    worker.send("metrics", (error) => error && done(undefined));
  });
}

/** Runs in a worker: responds to the primary's requests for metrics. */
export function answerMetricsRequests(text: () => Promise<string>): void {
  process.on("message", (message) => {
    if (message === "metrics") void text().then((page) => process.send?.(page));
  });
}
