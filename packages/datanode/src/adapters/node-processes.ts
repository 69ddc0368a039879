/**
 * Runs a DataNode process for each store of a machine: those of `--disks`, or of `--processes`. The main process is
 * `quorumfs-datanode` or `quorumfs-server`. It never touches a disk, and needs none of the DataNode's own code.
 */
import { invalidArgument, type LogFields, noop, QuorumError } from "@quorumfs/core";
import {
  commandScript,
  lockDirectory,
  ownDirectory,
  requireOwnData,
  severalDataNodesEnvironment,
  systemClock,
  systemRandom,
  usableCores,
} from "@quorumfs/platform";
import { createLog, type ProcessLog } from "@quorumfs/service/log";
import {
  carrierOf,
  hostRole,
  type Launch,
  letStopByItself,
  spawnHosted,
  startOrFail,
  type Supervised,
  Supervisor,
  type Values,
} from "@quorumfs/service/process";
import { type BinaryConfig, configFor } from "../config.js";
import { type DiskFacts, Disks, type RosterEntry, rosterFor } from "../machine/disks.js";
import { processCount, type Slot } from "../machine/process-count.js";
import { countStores, hasStore, rosterFile, storedMachineName } from "../machine/adapters/machine-directory.js";

/** An inspection that takes longer is only logged, because a restarted process would hang on that disk too. */
const inspectionLateMs = 30_000;

interface NodeProcess extends Supervised {
  /** The fields that identify the process in the log. */
  readonly fields: LogFields;
}

export class NodeProcesses implements Supervised {
  /** Rejects if no disk can start, or one of `--processes` cannot. */
  readonly ready: Promise<string>;
  readonly exited: Promise<"left" | QuorumError>;
  readonly #config: BinaryConfig;
  readonly #environment: NodeJS.ProcessEnv;
  readonly log: ProcessLog;
  readonly #clock = systemClock();
  readonly #supervisor = new Supervisor<NodeProcess>({
    clock: this.#clock,
    random: systemRandom(),
    onExit: ({ fields }, { message }, restartInMs) =>
      this.log.error("machine.process-exited", { ...fields, reason: message, restarts: restartInMs !== undefined }),
  });
  #releaseDirectory: () => void = noop;
  #stopping: Promise<void> | undefined;

  /**
   * @param values the settings behind `config`, with the join token; the children load their code meanwhile
   * @param environment further variables for the children, which take no settings from them
   */
  constructor(config: BinaryConfig, values: Promise<Values>, environment: NodeJS.ProcessEnv = {}) {
    this.#config = config;
    this.#environment = { ...environment, ...severalDataNodesEnvironment };
    this.log = openLog(config, `${config.node.port}-main`);
    this.ready = config.disks.length > 0 ? this.#startDisks(values) : this.#startProcesses(values);
    this.exited = this.ready
      .then(() => this.#supervisor.ended())
      .then(
        () => "left" as const,
        (thrown: unknown) => QuorumError.from(thrown),
      )
      .then((exit) => this.stop().then(() => exit));
  }

  stop(): Promise<void> {
    return (this.#stopping ??= this.#supervisor.close().then(() => {
      this.#releaseDirectory();
      return this.log.close();
    }));
  }

  async #startProcesses(values: Promise<Values>): Promise<string> {
    const { count, stores, machine } = await processesOf(this.#config);
    const spawners = Array.from(
      { length: count },
      (_, index) => () => this.#spawn({ number: index + 1, count, machine }, { values }),
    );
    // The existing processes start first. That way the cluster learns that they share this machine before it assigns
    // replicas to the new ones, and a start that fails for all of them leaves no new stores behind.
    const [address = ""] = await this.#supervisor.startAll(spawners.slice(0, stores));
    await this.#supervisor.startAll(spawners.slice(stores));
    this.log.info("machine.serving", { machine, processes: count });
    return address;
  }

  async #startDisks(lateValues: Promise<Values>): Promise<string> {
    const { dataDirectory, node, disks: paths } = this.#config;
    if (hasStore(dataDirectory)) {
      throw invalidArgument(
        `--data-dir ${dataDirectory} holds a store, which --disks would leave unused; list it in --disks, and choose another --data-dir`,
      );
    }
    requireOwnData(dataDirectory, ["LOCK"]);
    this.#releaseDirectory = ownDirectory(dataDirectory);
    const file = rosterFile(dataDirectory);
    const roster = rosterFor(paths, await file.read());
    const count = roster.length;
    const machine = node.machine ?? (await storedMachineName(dataDirectory, { create: true }));
    // If a disk's ports are out of range, fail before anything starts.
    for (const { number } of roster) configFor({ number, count, machine }, this.#config);
    // A server with a roster does not insist on a join token, so the roster must not come before the first one.
    const values = lateValues.then((given) => file.write(roster).then(() => given));
    values.catch(noop);
    const disks = new Disks(roster, this.#clock);
    const saveRoster = () =>
      file.write(disks.roster).catch((thrown: unknown) => {
        this.log.error("machine.roster-not-saved", { reason: QuorumError.from(thrown).message });
      });
    const spawnFor = ({ number, path }: RosterEntry): NodeProcess => {
      let isInspecting = true;
      const admit = (facts: unknown) => {
        isInspecting = false;
        return disks.admit(number, facts as DiskFacts);
      };
      const child = this.#spawn({ number, count, machine, disk: { path } }, { values, admit });
      const reportIfLate = (): void => {
        if (isInspecting)
          this.log.error("machine.process-hangs", { ...child.fields, reason: "the disk does not answer" });
      };
      values.then(() => this.#clock.after(inspectionLateMs, reportIfLate), noop);
      void child.exited.then(() => {
        if (isInspecting) disks.markUnreadable(number);
        isInspecting = false;
      });
      const ready = child.ready.then(async (address) => {
        if (disks.markServing(number)) await saveRoster();
        return address;
      });
      return { ...child, ready };
    };
    const address = await this.#supervisor.startAny(roster.map((entry) => () => spawnFor(entry)));
    this.log.info("machine.serving", { machine, disks: count });
    return address;
  }

  #spawn(slot: Slot, launch: Launch): NodeProcess {
    const fields = { process: slot.number, ...(slot.disk && { disk: slot.disk.path }) };
    const onHang = (reason: string) => this.log.error("machine.process-hangs", { ...fields, reason });
    const start = (): Supervised => {
      const child = spawnHosted(commandScript("quorumfs-datanode"), [], this.#environment);
      letStopByItself(child);
      this.log.info("machine.process-started", { ...fields, pid: child.pid });
      return hostRole(carrierOf(child), { ...launch, slot }, { clock: this.#clock, onHang });
    };
    return { ...startOrFail(start), fields };
  }
}

/** Without `--disks`: how many processes are to run, and how many have a store. @throws QuorumError */
export async function processesOf(config: BinaryConfig) {
  const { dataDirectory, node } = config;
  requireOwnData(dataDirectory, ["LOCK"]);
  const roster = rosterFile(dataDirectory);
  const disks = (await roster.read()).map(({ path }) => path).join(",");
  // Refuse to start without `--disks`: an empty node would join at the first disk's port, and replace that disk's node.
  if (disks !== "") {
    throw invalidArgument(`this service last ran with --disks ${disks}; set that again, or delete ${roster.path}`);
  }
  const stores = countStores(dataDirectory);
  const count = processCount(config.processes, { stores, cores: usableCores() });
  // The last process has the highest ports: if they are out of range, fail before anything starts.
  configFor({ number: count, count, machine: node.machine }, config);
  // The first child will own the directory. If another service does, fail before its machine gets a name.
  if (count > 1) lockDirectory(dataDirectory)();
  return { count, stores, machine: node.machine ?? (await storedMachineName(dataDirectory, { create: count > 1 })) };
}

export function openLog({ logDirectory, logLevel, logFormat }: BinaryConfig, id: string | number): ProcessLog {
  return createLog({ component: "datanode", id, directory: logDirectory, level: logLevel, console: logFormat });
}
