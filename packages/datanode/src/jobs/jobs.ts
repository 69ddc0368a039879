import { type Log, type Route, unaryRoute } from "@quorumfs/core";
import { type JobStatus, MaintenanceServiceService } from "@quorumfs/proto";
import { Job } from "./job.js";
import { type Priority, Throttle, type ThrottleOptions } from "./throttle.js";

/** All kinds of background work, in the order in which the operator sees them. */
const priorities = {
  "catch-up": "repair",
  chunks: "repair",
  takeover: "repair",
  damage: "repair",
  digests: "repair",
  leaving: "upkeep",
  coding: "upkeep",
  "owner-checks": "upkeep",
  tombstones: "upkeep",
  "deleted-buckets": "upkeep",
  inventory: "upkeep",
  "deleted-chunks": "upkeep",
  "change-logs": "upkeep",
  quarantine: "upkeep",
  "spare-records": "upkeep",
  scrub: "upkeep",
  encryption: "upkeep",
} as const satisfies Record<string, Priority>;

export type JobName = keyof typeof priorities;

/** A node's background jobs, and the one throttle that they share. */
export class Jobs {
  readonly throttle: Throttle;
  readonly #jobs: Readonly<Record<JobName, Job>>;

  constructor(options: ThrottleOptions & { readonly log: Log }) {
    const throttle = (this.throttle = new Throttle(options));
    const { clock, log } = options;
    const jobs = Object.entries(priorities).map(([name, priority]) => [
      name,
      new Job({ name, priority, throttle, clock, log }),
    ]);
    this.#jobs = Object.fromEntries(jobs) as Record<JobName, Job>;
  }

  get status(): readonly JobStatus[] {
    return Object.values(this.#jobs).map((job) => job.status);
  }

  get(name: JobName): Job {
    return this.#jobs[name];
  }

  /** Starts the workers that have not been started yet. */
  start(): void {
    for (const { workers } of Object.values(this.#jobs)) for (const worker of workers) worker.start();
  }

  /** Waits for the running passes to end. Waking a worker has no effect afterwards. Idempotent. */
  async close(): Promise<void> {
    // The chunk store ends that job itself, after the last write.
    const jobs = Object.values(this.#jobs).filter((job) => job !== this.#jobs["deleted-chunks"]);
    await Promise.all(jobs.flatMap(({ workers }) => workers.map((worker) => worker.close())));
  }
}

export function jobsRoute(jobs: Jobs): Route {
  return unaryRoute(MaintenanceServiceService.listJobs, async () => {
    const limit = jobs.throttle.bytesPerSecond;
    return { jobs: [...jobs.status], limitBytesPerSecond: limit === Infinity ? undefined : Math.round(limit) };
  });
}
