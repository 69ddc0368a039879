import { type Log, QuorumError, tryParseJson } from "@quorumfs/core";
import type { WorkloadRun } from "../api/index.js";
import type { Connection } from "../connection.js";

/** Long enough for a change of leader. */
const timeoutMs = 3_000;
const format = "console-run-1";

/** Stores finished runs in the cluster's control state, so that every SuperNode's console shows them. Never throws. */
export class WorkloadArchive {
  readonly #connection: Connection;
  readonly #log: Log;

  constructor(connection: Connection, log: Log) {
    this.#connection = connection;
    this.#log = log;
  }

  async save(run: WorkloadRun): Promise<void> {
    using _held = this.#connection.acquire();
    try {
      const client = await this.#connection.client();
      await client.workloadReports.save(JSON.stringify({ format, run }), { timeoutMs });
    } catch (thrown) {
      this.#log.warn("console.workload-not-saved", { run: run.id, reason: QuorumError.from(thrown).message });
    }
  }

  /** Empty if the cluster does not answer, or if the login may not observe it. */
  async load(): Promise<readonly WorkloadRun[]> {
    try {
      const client = await this.#connection.client();
      return (await client.workloadReports.list({ timeoutMs })).flatMap((report) => decodeRun(report) ?? []);
    } catch (thrown) {
      this.#log.debug("console.workloads-not-loaded", { reason: QuorumError.from(thrown).message });
      return [];
    }
  }
}

/** Undefined for the reports of other programs. */
function decodeRun(report: string): WorkloadRun | undefined {
  const stored = tryParseJson(report) as { format?: unknown; run?: WorkloadRun } | null | undefined;
  return stored?.format === format && Number.isSafeInteger(stored.run?.id) ? stored.run : undefined;
}
