/**
 * One machine of a cluster. `run` tells its whole life: find the cluster, start the roles, bootstrap, catch up, serve.
 *
 * A machine that has been part of the cluster starts its roles whether or not a SuperNode answers, so files are served
 * as soon as enough DataNodes are up. Only a role with an empty directory has to wait, for a join token.
 */
import { once } from "node:events";
import { BackOff, noop, pause, QuorumError, type Random } from "@quorumfs/core";
import { SharedCheck } from "@quorumfs/service/http";
import { createKeyAndBuckets } from "./bootstrap.js";
import { Changes } from "./changes.js";
import { addressAt } from "./config.js";
import { tendDisks } from "./disks/tend-disks.js";
import { type BackgroundOptions, runBackgroundWork } from "./background.js";
import { foundingObstacle, type PeerAnswer, type PeerState } from "./founding.js";
import { type CheckOptions, clusterObstacle, MachineCheck, type Obstacle, obstacleOfFailure } from "./machine-check.js";
import { shortTimeout } from "./readiness.js";
import { type RoleStarter, Roles } from "./roles.js";
import { charterOf, usualSuperNodes } from "./super-node-choice.js";

export interface ServerOptions extends CheckOptions, Omit<BackgroundOptions, "signal"> {
  readonly starter: RoleStarter;
  /** Called the first time that the machine is ready, with how many of its disks may fail. */
  readonly onReady: (disks: string | undefined) => void;
  readonly random: Random;
}

/** Other machines announce nothing here, so they are asked again. */
const retryMs = 500;
/** Once its DataNodes serve, the machine is usually ready within moments. */
const lastChecks = { firstMs: 50, longestMs: retryMs };
/** A restarted DataNode shows its old state until its next heartbeat, half a second later. */
const confirmAfterMs = 1000;
/** After this long, a SuperNode that is still starting is asked all the same, so that the log says what it lacks. */
const ownSuperNodeWaitMs = 5000;
const remindEveryMs = 30_000;
/** DataNodes that stay silent for this long after a failed probe have missed writes, and are not merely busy. */
const silenceMsMax = 15_000;

export class Server {
  readonly #options: ServerOptions & BackgroundOptions;
  readonly #closing = new AbortController();
  readonly #changes = new Changes();
  readonly #roles: Roles;
  readonly #check: MachineCheck;
  readonly #health: SharedCheck<Obstacle>;
  readonly #mayJoin = Promise.withResolvers<void>();
  readonly #bootstrapped = Promise.withResolvers<void>();
  /** Undefined once the machine has caught up. */
  #waitingFor: Obstacle = "its start";
  #loggedAtMs = 0;
  /** Since when all probes of its DataNodes have failed. */
  #failingSinceMs: number | undefined;
  #hasBeenReady = false;
  #backgroundWork: Promise<void> | undefined;

  constructor(options: ServerOptions) {
    this.#options = { ...options, signal: this.#closing.signal };
    this.#roles = new Roles({
      ...this.#options,
      changes: this.#changes,
      mayJoin: this.#mayJoin.promise,
      bootstrapped: this.#bootstrapped.promise,
      hasBeenReady: () => this.#hasBeenReady,
      onFailure: () => (this.#waitingFor = this.#roles.failure),
    });
    this.#check = new MachineCheck(options, this.#roles);
    this.#health = new SharedCheck(() => this.#checkHealth(), options.clock);
  }

  /** Runs until {@link close}. @throws QuorumError `invalid_argument` if a role rejects its settings */
  async run(): Promise<void> {
    const { config, directory, access, onReady, signal, clock } = this.#options;
    try {
      if (directory.isEmpty) await this.#waitFor(() => this.#findCluster());
      else if (this.#mayHaveLostCharter) await this.#waitFor(() => this.#regainCharter());
      const isNewCluster = directory.isFounding;

      this.#roles.start();
      // No other SuperNode could answer, and the first change is that this one serves.
      if (isNewCluster || config.isAlone) await pause(clock, ownSuperNodeWaitMs, this.#changes.next);
      this.#mayJoin.resolve();
      if (directory.disks) void tendDisks({ ...this.#options, disks: directory.disks });

      await this.#waitFor(() => this.#bootstrap());
      this.#bootstrapped.resolve();

      await this.#catchUp({ isNewCluster });
      this.#hasBeenReady = true;
      const hasConsole = this.#roles.stateOf("supernode") !== undefined;
      this.#backgroundWork = runBackgroundWork(await access.client(), { ...this.#options, hasConsole });
      onReady(await this.#check.diskTolerance().catch(() => undefined));

      while (!signal.aborted) {
        if (this.#waitingFor === undefined) await once(this.#changes.next, "abort");
        else await this.#catchUp({ isNewCluster: false });
      }
    } catch (thrown) {
      if (!signal.aborted) throw thrown;
    }
  }

  /** Stops the gateway, then the DataNodes, then the SuperNode. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#changes.announce();
    await this.#backgroundWork;
    await this.#roles.stop();
  }

  /**
   * What the machine is waiting for; undefined if it is ready. Once it has caught up, it is ready while its gateway is of
   * use, whatever its peers and the SuperNodes do. It has to catch up again after a role or its disks have failed,
   * but not after a short silence.
   */
  async waitingFor(): Promise<Obstacle> {
    if (this.#closing.signal.aborted) return "its processes to stop";
    return this.#waitingFor ?? (await this.#health.verdict()) ?? this.#waitingFor;
  }

  get state(): PeerState {
    const { config, directory } = this.#options;
    const { isEmpty, clusterId, charter } = directory;
    const { zone = "" } = config.givenFor("datanode") as { readonly zone?: string };
    const peers = config.peers.map((peer) => addressAt(peer));
    return { address: addressAt(config.self), peers, isEmpty, clusterId, zone, charter };
  }

  /** Logs in to a running cluster, or decides to found one. */
  async #findCluster(): Promise<Obstacle> {
    const { config, directory, access, log } = this.#options;
    if (!config.isAlone) {
      const answers = await this.#askPeers();
      const failure = await access.client().then(noop, (thrown: unknown) => QuorumError.from(thrown));
      if (!failure) {
        // The cluster may have been founded since the peers answered.
        if (answers.every((answer) => "failure" in answer || answer.isEmpty)) await this.#askPeers();
        return void log.info("server.joining", { cluster: directory.clusterId });
      }
      // Founding is considered only if no SuperNode is available. Any other failure may come from an existing cluster.
      if (failure.code !== "unavailable") return `a SuperNode: ${failure.message}`;
      const obstacle = foundingObstacle(this.state, answers);
      if (obstacle !== undefined) return obstacle;
      const charter = charterOf(this.state, answers, config.firstProtection.replicas);
      if (charter) await directory.setCharter(charter);
    }
    directory.beginFounding();
    return void log.info("server.founding", { peers: this.state.peers.join(",") });
  }

  /** The disks have outlived the data directory. Without the charter, the wrong machines would run SuperNodes. */
  get #mayHaveLostCharter(): boolean {
    const { config, directory } = this.#options;
    return directory.clusterId === "" && !directory.charter && config.peers.length > usualSuperNodes;
  }

  async #regainCharter(): Promise<Obstacle> {
    const answers = await this.#askPeers();
    return answers.every((answer) => "failure" in answer) ? "a peer, to learn where the SuperNodes are" : undefined;
  }

  /** Also adopts the charter of a member, which says where the SuperNodes are. */
  async #askPeers(): Promise<readonly PeerAnswer[]> {
    const { directory, askPeers } = this.#options;
    const answers = await askPeers();
    const [charter] = answers.flatMap((answer) =>
      "failure" in answer || answer.isEmpty ? [] : (answer.charter ?? []),
    );
    if (charter && !directory.charter) await directory.setCharter(charter);
    return answers;
  }

  /** Creates the keys and buckets that the settings ask for. */
  async #bootstrap(): Promise<Obstacle> {
    const { config, directory, access, folders, log } = this.#options;
    const cluster = await access.client();
    const obstacle = clusterObstacle(await cluster.status(shortTimeout));
    if (obstacle !== undefined) return obstacle;
    // The disks must be able to rebuild the data directory before the first object is stored.
    const copying = directory.disks?.tend(() => Promise.resolve(undefined), log);
    await Promise.all([copying, createKeyAndBuckets(cluster, config, log)]);
    return void (await folders?.scan(cluster));
  }

  async #catchUp({ isNewCluster }: { readonly isNewCluster: boolean }): Promise<void> {
    const { signal, clock, log } = this.#options;
    await this.#waitFor(async () => {
      const obstacle = await this.#check.catchingUp();
      // Once the machine has been ready, a lock-out is an operator's doing.
      if (this.#check.isGatewayLockedOut && !this.#hasBeenReady) this.#roles.enrollGatewayAgain();
      if (obstacle !== undefined || isNewCluster) return obstacle;
      await pause(clock, confirmAfterMs, signal);
      signal.throwIfAborted();
      return this.#check.catchingUp();
    });
    this.#waitingFor = undefined;
    log.info("server.ready");
  }

  async #checkHealth(): Promise<Obstacle> {
    const [ofGateway, ofDataNodes] = await Promise.all([this.#check.gateway(), this.#check.dataNodes()]);
    if (!ofDataNodes) {
      this.#failingSinceMs = undefined;
      return ofGateway;
    }
    const nowMs = this.#options.clock.nowMs();
    this.#failingSinceMs ??= nowMs;
    const mustCatchUp = !ofDataNodes.isSilence || nowMs - this.#failingSinceMs >= silenceMsMax;
    if (mustCatchUp && this.#waitingFor === undefined) {
      this.#failingSinceMs = undefined;
      this.#reportWaitingFor(ofDataNodes.what);
      this.#changes.announce();
    }
    return ofDataNodes.what;
  }

  /** Repeats a step until it meets no obstacle, and does so at once when a role changes. @throws if the server closes */
  async #waitFor(step: () => Promise<Obstacle>): Promise<void> {
    const { config, signal, clock, random } = this.#options;
    for (const backOff = new BackOff(lastChecks, random); ;) {
      const changed = this.#changes.next;
      signal.throwIfAborted();
      this.#roles.requireValidSettings();
      const obstacle = await step().catch((thrown: unknown) => obstacleOfFailure(thrown, config));
      signal.throwIfAborted();
      if (obstacle === undefined) return;
      this.#reportWaitingFor(this.#roles.failure ?? obstacle);
      await pause(clock, this.#roles.stateOf("datanode") === "serving" ? backOff.nextMs() : retryMs, changed);
      if (changed.aborted) backOff.reset();
    }
  }

  #reportWaitingFor(what: string): void {
    const { clock, log } = this.#options;
    const isNews = withoutCountdown(what) !== withoutCountdown(this.#waitingFor);
    this.#waitingFor = what;
    if (!isNews && clock.nowMs() - this.#loggedAtMs < remindEveryMs) return;
    this.#loggedAtMs = clock.nowMs();
    log.info("server.waiting", { for: what });
  }
}

function withoutCountdown(obstacle: Obstacle): Obstacle {
  return obstacle?.replaceAll(/\b\d+ s\b/g, "");
}
