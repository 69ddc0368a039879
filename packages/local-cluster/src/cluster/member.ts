/** One member of a cluster in this process: a SuperNode or DataNode that can be stopped, killed and started again. */
import { join } from "node:path";
import {
  type Clock,
  type ContentFiles,
  type Disk,
  type Log,
  type Network,
  QuorumError,
  type Random,
  Semaphore,
} from "@quorumfs/core";
import {
  type DataNodeOptions,
  isStoreUseless,
  rebuildDamagedStore,
  saveIdentityCopy,
  voteRowChecks,
} from "@quorumfs/datanode";
import { type ProcessProbe, processProbe } from "@quorumfs/service/process";
import { openContentFiles, openLmdbDisk, setStoreAside } from "@quorumfs/storage";
import { FaultyNetwork } from "../faults/faulty-network.js";
import type { FaultTable } from "../faults/fault-table.js";
import { type Party, partyName } from "../faults/party.js";
import { poweredClock, poweredContentFiles, poweredDisk } from "../faults/powered-ports.js";
import { Power } from "../faults/power.js";

/** The dependencies that all members share. */
export interface MemberDeps {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly faults: FaultTable;
  readonly parties: Map<string, Party>;
}

/** The dependencies that a member's service starts with. */
export interface ServicePorts {
  readonly network: Network;
  readonly disk: Disk;
  /** Opens the content files at the path that the binary uses. Call it once; the member closes them. */
  readonly openContent: () => ContentFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly probe: ProcessProbe;
  readonly log: Log;
  /** Aborted to cancel the start. */
  readonly signal: AbortSignal;
  /** What has happened to a DataNode's store before this start. */
  readonly earlierEvents: NonNullable<DataNodeOptions["earlierEvents"]>;
  /** Called when the service hits a fatal error. */
  readonly onFatal: (error: QuorumError) => void;
  /** Called when the node has left the cluster. */
  readonly onLeft: () => void;
}

export interface MemberOptions {
  readonly party: Party;
  /** `host:port`, the same at every start. */
  readonly address: string;
  readonly directory: string;
  /** The store's folder in `directory`. The binary uses the same one, so either can open the other's data. */
  readonly store: "control" | "records";
  readonly deps: MemberDeps;
  readonly start: (ports: ServicePorts) => Promise<Service>;
}

/** A running SuperNode or DataNode. */
interface Service {
  /** DataNodes only: the id in the cluster. */
  readonly nodeId?: number;
  /** SuperNodes only. */
  readonly isLeader?: boolean;
  close(): Promise<void>;
}

// How many unusable stores one start may set aside. A few are enough, since the cluster has no reason to reject a fresh
// store.
const setAsideMax = 3;

interface RunningMember {
  readonly power: Power;
  readonly network: FaultyNetwork;
  readonly disk: Disk;
  readonly content: ContentFiles | undefined;
  readonly probe: ProcessProbe;
  readonly service: Service;
}

export class Member {
  readonly party: Party;
  readonly address: string;
  readonly directory: string;
  readonly #options: MemberOptions;
  #running: RunningMember | undefined;
  /** Cancels a start in progress. */
  #starting = new AbortController();
  #failure: QuorumError | undefined;
  /** Serializes starts and stops. */
  readonly #turns = new Semaphore({ unitsMax: 1 });

  constructor(options: MemberOptions) {
    this.#options = options;
    this.party = options.party;
    this.address = options.address;
    this.directory = options.directory;
  }

  get running(): boolean {
    return this.#running !== undefined;
  }

  /** The node's id in the cluster; undefined while it is stopped. */
  get nodeId(): number | undefined {
    return this.#running?.service.nodeId;
  }

  get isLeader(): boolean {
    return this.#running?.service.isLeader ?? false;
  }

  /** Why the member stopped on its own. */
  get failure(): QuorumError | undefined {
    return this.#failure;
  }

  /** Does nothing if the member is already running. */
  start(): Promise<void> {
    return this.#turns.run(async () => {
      this.#running ??= await this.#bootOrSetStoreAside();
    });
  }

  /** Stops gracefully: finishes pending work, then closes the connections and the disk. */
  stop(): Promise<void> {
    this.#starting.abort();
    return this.#turns.run(async () => {
      const running = this.#takeRunning();
      if (!running) return;
      await running.service.close();
      running.power.cut();
      await release(running);
    });
  }

  /**
   * Simulates kill -9: from this call on, the member sends no message and none of its timers fires. Writes already
   * handed to the operating system may reach the disk. Resolves when its port and disk are released.
   */
  kill(): Promise<void> {
    this.#starting.abort();
    // Cut the power now, and again in the queue, in case a start that is ahead of us still succeeds.
    this.#running?.power.cut();
    return this.#turns.run(async () => {
      const running = this.#takeRunning();
      if (!running) return;
      running.power.cut();
      await release(running);
    });
  }

  #takeRunning(): RunningMember | undefined {
    const running = this.#running;
    this.#running = undefined;
    return running;
  }

  /** Like the binary, sets an unusable store aside and starts as a new node. */
  async #bootOrSetStoreAside(): Promise<RunningMember> {
    const { directory, store, deps } = this.#options;
    for (let setAsideCount = 0; ; setAsideCount += 1) {
      try {
        return await this.#bootOrRebuildStore();
      } catch (error) {
        if (QuorumError.from(error).details.storeForgiven) return this.#bootOrSetStoreAside();
        if (!isStoreUseless(error) || setAsideCount === setAsideMax) throw error;
        const to = setStoreAside({ dataDirectory: directory, store }).directory;
        deps.log.error("member.store-set-aside", { member: partyName(this.party), to });
      }
    }
  }

  /** Like the binary, rebuilds a DataNode's damaged store. */
  async #bootOrRebuildStore(): Promise<RunningMember> {
    const { directory, store, deps } = this.#options;
    if (store !== "records") return this.#boot([]);
    const location = { directory: join(directory, store), log: deps.log };
    const running = await this.#boot([]).catch(async (cause: unknown) => {
      if (QuorumError.from(cause).code !== "corrupt") throw cause;
      return this.#boot(await rebuildDamagedStore({ ...location, cause }));
    });
    await saveIdentityCopy({ ...location, disk: running.disk });
    return running;
  }

  /** Restarts the member after a store failure. The new start decides whether to set the store aside. */
  async #reboot(): Promise<void> {
    const running = this.#takeRunning();
    if (!running) return;
    running.power.cut();
    await release(running);
    try {
      this.#running = await this.#bootOrSetStoreAside();
    } catch (error) {
      this.#failure = QuorumError.from(error);
    }
  }

  async #boot(earlierEvents: ServicePorts["earlierEvents"]): Promise<RunningMember> {
    const { party, directory, store, deps, start } = this.#options;
    const { clock, random, faults, parties } = deps;
    const power = new Power();
    this.#starting = new AbortController();
    this.#failure = undefined;
    const network = new FaultyNetwork({ inner: deps.network, self: party, parties, faults, clock, power });
    const log = deps.log.child({ member: partyName(party) });
    const onFatal = (error: QuorumError): void => {
      log.error("member.failed", { error });
      // `storeFault` means that the node may not go on with this store. After any other error, it stays stopped.
      if (error.details.storeFault !== undefined) void this.#turns.run(() => this.#reboot());
      else {
        this.#failure = error;
        void this.kill();
      }
    };
    const disk = openLmdbDisk({ directory: join(directory, store), log, rowChecks: voteRowChecks, onDamage: onFatal });
    const probe = processProbe();
    let content: ContentFiles | undefined;
    try {
      const service = await start({
        network,
        disk: poweredDisk(disk, power),
        openContent: () => {
          content = openContentFiles({ directory: join(directory, "chunks") });
          return poweredContentFiles(content, power);
        },
        clock: poweredClock(clock, power),
        random,
        probe,
        log,
        signal: this.#starting.signal,
        earlierEvents,
        onFatal,
        onLeft: () => void this.stop(),
      });
      return { power, network, disk, content, probe, service };
    } catch (error) {
      power.cut();
      await release({ network, disk, content, probe });
      const cause = QuorumError.from(error);
      throw new QuorumError({
        code: cause.code,
        message: `${partyName(party)} did not start: ${cause.message}`,
        details: cause.details,
        cause,
      });
    }
  }
}

async function release(running: Pick<RunningMember, "network" | "disk" | "content" | "probe">): Promise<void> {
  await running.network.released();
  running.probe.close();
  await running.content?.close();
  await running.disk.close();
}
