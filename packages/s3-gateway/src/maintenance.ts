/** MinIO's `?maintenance=true`: whether this gateway's machine may stop. */
import type { QuorumFs, StopRisk } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";

/** Without a SuperNode, the answer is no, and must come before the caller gives up. */
const timeoutMs = 3000;

/** Why the machine must not stop, by what the caller wants to keep. For anybody, so they name no node. */
export type Objections = Readonly<Record<"reads" | "writes", string | undefined>>;

const reasons: Readonly<Record<StopRisk["to"], string>> = {
  reads: "without this machine, some files may not be readable",
  writes: "without this machine, some files may not be writable",
  superNodes: "without this machine, the SuperNodes may lack their majority",
};

export class MaintenanceCheck {
  readonly #fs: Pick<QuorumFs, "checkup">;
  readonly #host: string | undefined;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<Objections> | undefined;

  /** @param host that of the machine's DataNodes. Without it, every machine has to be dispensable. */
  constructor(fs: Pick<QuorumFs, "checkup">, host: string | undefined) {
    this.#fs = fs;
    this.#host = host;
  }

  /** Callers share one look at a time, but only one that begins after their call: an older yes proves nothing. Never rejects. */
  objections(): Promise<Objections> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      return this.#look();
    });
    return (this.#running = this.#next);
  }

  async #look(): Promise<Objections> {
    try {
      const machines = this.#host === undefined ? [] : [this.#host];
      const { risks } = await this.#fs.checkup.mayStop({ machines, timeoutMs });
      const [first] = risks;
      return {
        reads: risks.some(({ to }) => to === "reads") ? reasons.reads : undefined,
        writes: first && reasons[first.to],
      };
    } catch (thrown) {
      const isUnknown = QuorumError.from(thrown).code === "not_found";
      const reason = isUnknown ? "the cluster has no DataNode on this machine" : "the cluster's state is not known";
      return { reads: reason, writes: reason };
    }
  }
}
