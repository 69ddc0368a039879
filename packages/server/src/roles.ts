/** Keeps the roles of the plan running, and knows the state of each. */
import { assert, type Log, noop, QuorumError, type Random } from "@quorumfs/core";
import { type Launch, startOrFail, type Supervised, Supervisor } from "@quorumfs/service/process";
import type { Role } from "./flags.js";
import { type LaunchOptions, prepareLaunch } from "./launcher.js";
import type { Isolation, PlannedRole } from "./plan.js";

export interface RoleStarter {
  readonly plan: readonly PlannedRole[];
  readonly start: (role: Role, isolation: Isolation, launch: Launch) => Supervised;
}

interface RolesOptions extends LaunchOptions {
  readonly starter: RoleStarter;
  readonly hasBeenReady: () => boolean;
  readonly onFailure: () => void;
  readonly signal: AbortSignal;
  readonly random: Random;
  readonly log: Log;
}

/** `left`: it was removed from the cluster, and is not restarted. An error: it has failed, and is being restarted. */
type RoleState = "starting" | "serving" | "left" | QuorumError;

const roleNames = { supernode: "SuperNode", datanode: "DataNode", s3: "S3 gateway" } as const;

export class Roles {
  readonly #options: RolesOptions;
  /** In the order of the plan. */
  readonly #supervisors = new Map<Role, Supervisor<Supervised>>();
  readonly #states = new Map<Role, RoleState>();
  #gatewayWithoutToken: Supervised | undefined;

  constructor(options: RolesOptions) {
    this.#options = options;
  }

  /** Starts all side by side. Each loads its code while it waits for what it needs of the others. */
  start(): void {
    assert(this.#states.size === 0, "the roles are started once");
    for (const planned of this.#options.starter.plan) this.#keepRunning(planned, planned.isolation);
  }

  async stop(): Promise<void> {
    for (const supervisor of [...this.#supervisors.values()].reverse()) await supervisor.close();
  }

  /** Undefined if it is not in the plan. */
  stateOf(role: Role): RoleState | undefined {
    return this.#states.get(role);
  }

  /** Completes "waiting for ..." while a role is being restarted. */
  get failure(): string | undefined {
    for (const [role, state] of this.#states) {
      if (state instanceof QuorumError) return `its ${roleNames[role]}, which has failed: ${state.message}`;
    }
    return undefined;
  }

  /** Completes "waiting for ..." until all roles serve. */
  get obstacle(): string | undefined {
    const [role] = [...this.#states].find(([, state]) => state !== "serving" && state !== "left") ?? [];
    return role && `its ${roleNames[role]} to start`;
  }

  /** @throws QuorumError `invalid_argument` if a role has rejected its settings */
  requireValidSettings(): void {
    for (const state of this.#states.values()) {
      if (state instanceof QuorumError && state.code === "invalid_argument") throw state;
    }
  }

  /** If the gateway had to start without a join token, its next start gets one, and replaces its certificate. */
  enrollGatewayAgain(): void {
    void this.#gatewayWithoutToken?.stop();
  }

  #keepRunning(planned: PlannedRole, firstIsolation: Isolation): void {
    const { starter, directory, onFailure, signal, clock, random, log } = this.#options;
    const { role, directories } = planned;
    const onExit = (_running: Supervised, error: QuorumError): void => {
      log.error("server.process-exited", { process: role, reason: error.message });
      this.#setState(role, error);
      onFailure();
    };
    const onServing = (): void => {
      this.#setState(role, "serving");
      // If this fails, the next start passes --join again, which does no harm.
      if (role === "supernode") directory.setSuperNodeJoining(false).catch(noop);
    };
    const supervisor = new Supervisor({ clock, random, onExit });
    this.#supervisors.set(role, supervisor);
    this.#states.set(role, "starting");
    let isolation = firstIsolation;
    supervisor.keepRunning(() => {
      log.debug("server.process-starting", { process: role, place: isolation, directories });
      const exited = new AbortController();
      const launch = prepareLaunch(role, this.#options, AbortSignal.any([signal, exited.signal]));
      launch.values.catch(noop);
      const running = startOrFail(() => starter.start(role, isolation, launch));
      isolation = planned.isolationAfterFailure;
      if (role === "s3")
        void launch.values.then(({ join }) => (this.#gatewayWithoutToken = join ? undefined : running), noop);
      running.ready.then(onServing, noop);
      void running.exited.then(() => exited.abort());
      return running;
    });
    void supervisor.ended().then(() => (signal.aborted ? undefined : this.#onLeft(planned)));
  }

  /** The role was removed from the cluster. If the settings still ask for it, it joins again at the next start. */
  async #onLeft(planned: PlannedRole): Promise<void> {
    const { config, directory, hasBeenReady, signal, log } = this.#options;
    const { role, isolation, isolationAfterFailure } = planned;
    // It was removed while this directory was away, as when the machine has run without its volume. This is that start.
    const rejoins = role === "supernode" && !hasBeenReady() && config.isSuperNode;
    this.#setState(role, rejoins ? "starting" : "left");
    log.info("server.process-left", { process: role });
    try {
      // A DataNode moves its old store away by itself.
      if (role === "supernode") await directory.archiveSuperNode();
      // A shared thread or child runs each role only once.
      if (rejoins && !signal.aborted)
        this.#keepRunning(planned, isolation === "here" ? isolation : isolationAfterFailure);
    } catch (thrown) {
      this.#setState(role, "left");
      log.error("server.store-not-set-aside", { reason: QuorumError.from(thrown).message });
    }
  }

  #setState(role: Role, state: RoleState): void {
    this.#states.set(role, state);
    this.#options.changes.announce();
  }
}
