import { QuorumError } from "@quorumfs/core";
import type { SimulatedNetwork } from "../network/simulated-network.js";
import { Volume } from "../storage/volume.js";
import type { Machine } from "../world/machine.js";
import type { SimulatedLogs } from "../world/simulated-log.js";
import { SimulatedProcess } from "../world/simulated-process.js";
import type { World } from "../world/world.js";

/** The delay before a program that exited by itself is restarted. */
const restartAfterMs = 1_000;

/** The dependencies that all machines of a run share. */
export interface ServerDeps {
  readonly world: World;
  readonly network: SimulatedNetwork;
  readonly logs: SimulatedLogs;
}

/** The running instance of a server's program. */
interface Service {
  close(): Promise<void>;
}

export interface ServerOptions<Running extends Service> {
  readonly deps: ServerDeps;
  readonly machine: Machine;
  readonly program: (run: ProgramRun) => Promise<Running>;
  /** Whether the error means that the store is unusable, so that the program must restart with an empty one. */
  readonly isStoreUseless?: (thrown: unknown) => boolean;
}

/** The arguments that a program starts with. */
export interface ProgramRun {
  readonly process: SimulatedProcess;
  readonly volume: Volume;
  /** Called when the program cannot continue. */
  readonly onFatal: (error: QuorumError) => void;
  /** Called when the node has left the cluster permanently. */
  readonly onLeft: () => void;
}

/** A machine with a disk and one server program, which can be started, killed, paused and restarted. */
export class SimulatedServer<Running extends Service> {
  readonly machine: Machine;
  readonly volume: Volume;
  readonly #options: ServerOptions<Running>;
  #process: SimulatedProcess | undefined;
  #running: Running | undefined;
  #latest: Running | undefined;
  #starts = 0;
  /** The errors with which the program exited by itself. */
  readonly ended: QuorumError[] = [];
  /** Whether the node has left the cluster permanently. */
  #hasLeft = false;
  /** The program is not restarted before this time. */
  #heldUntilMs = 0;

  constructor(options: ServerOptions<Running>) {
    this.#options = options;
    this.machine = options.machine;
    this.volume = new Volume(options.deps.world.random.fork());
    options.deps.network.addMachine(options.machine);
  }

  get process(): SimulatedProcess | undefined {
    return this.#process;
  }

  /** The running instance; undefined while the program is starting or dead. */
  get running(): Running | undefined {
    return this.#process && !this.#process.isDead ? this.#running : undefined;
  }

  /** The most recently started instance, even if it no longer runs. */
  get latest(): Running | undefined {
    return this.#latest;
  }

  get isAlive(): boolean {
    return this.#process !== undefined && !this.#process.isDead;
  }

  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  get isPaused(): boolean {
    return this.#process?.isPaused ?? false;
  }

  /** Restarts the program shortly after every exit, like `systemd`. Never returns. */
  async supervise(): Promise<never> {
    const { world } = this.#options.deps;
    for (;;) {
      if (!this.isAlive && !this.#hasLeft && world.nowMs >= this.#heldUntilMs) void this.start();
      await world.sleep(200);
    }
  }

  /** Prevents the program from being restarted for `forMs`. */
  hold(forMs: number): void {
    this.#heldUntilMs = Math.max(this.#heldUntilMs, this.machine.world.nowMs + forMs);
  }

  /** Allows restarts again after {@link hold}. */
  release(): void {
    this.#heldUntilMs = 0;
  }

  /** Starts the program and resolves when it is ready or has failed. Never resolves if it is killed first. */
  async start(): Promise<void> {
    const { deps, machine, program, isStoreUseless } = this.#options;
    const { world } = deps;
    this.#starts += 1;
    machine.isOn = true;
    const process = new SimulatedProcess({ name: `${machine.name}.${this.#starts}`, machine, world });
    this.#process = process;
    this.#running = undefined;
    world.log(() => `${process.name} starts`);
    // The real binaries close what they can and exit. Here the process exits at once.
    const exitProcess = (): void => {
      world.after(0, () => {
        if (!process.isDead) process.kill("killed");
      });
    };
    const onFatal = (error: QuorumError): void => {
      world.log(() => `${process.name} exits with an error: ${error.code}: ${error.message}`);
      this.ended.push(error);
      this.hold(restartAfterMs);
      exitProcess();
    };
    const onLeft = (): void => {
      world.log(() => `${process.name} has left`);
      this.#hasLeft = true;
      exitProcess();
    };
    try {
      const running = await program({ process, volume: this.volume, onFatal, onLeft });
      if (!process.isDead) {
        this.#running = running;
        this.#latest = running;
      }
    } catch (thrown) {
      if (isStoreUseless?.(thrown) === true) {
        world.log(() => `${process.name} sets its store aside`);
        this.volume.setAside();
      }
      onFatal(QuorumError.from(thrown));
    }
  }

  /** Stops the program gracefully. */
  async stop(): Promise<void> {
    const { world } = this.#options.deps;
    const process = this.#process;
    if (!process || process.isDead) return;
    world.log(() => `${process.name} is stopped`);
    // A process that is killed while it closes never finishes closing.
    const died = new Promise<void>((resolve) => process.onDeath(() => resolve()));
    await Promise.race([this.#running?.close(), died]);
    if (!process.isDead) process.kill("killed");
  }

  /** @param how `killed`: the OS closes its connections. `power`: the machine goes off, and peers are not notified. */
  kill(how: "killed" | "power"): void {
    const process = this.#process;
    if (!process || process.isDead) return;
    process.world.log(() => `${process.name} dies (${how})`);
    if (how === "power") this.machine.isOn = false;
    process.kill(how);
  }

  pause(): void {
    const process = this.#process;
    process?.world.log(() => `${process.name} is paused`);
    process?.pause();
  }

  resume(): void {
    const process = this.#process;
    if (!process?.isPaused) return;
    process.world.log(() => `${process.name} resumes`);
    process.resume();
  }
}
