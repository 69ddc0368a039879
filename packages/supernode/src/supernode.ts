import {
  type Clock,
  type Disk,
  invalidArgument,
  isZeroBallot,
  type KeyPair,
  type Listener,
  type Log,
  type Network,
  Notifier,
  type PortProbe,
  QuorumError,
  type Random,
  type SiteLink,
} from "@quorumfs/core";
import type { Login } from "@quorumfs/security";
import type { ScraperCheck } from "@quorumfs/service/http";
import { Metrics } from "@quorumfs/service/metrics";
import type { ProcessFacts, VolumeMeasurement } from "@quorumfs/service/process";
import { watchedDisk } from "@quorumfs/storage";
import { tokenEpochOf } from "./access/revocation.js";
import type { Authority } from "./authority/authority.js";
import { startRenewalGrace } from "./authority/renewal-grace.js";
import type { TlsSetting } from "./authority/tls-setting.js";
import { checkReplicas, ControlStore } from "./cluster/control-store.js";
import type { SuperNodeConfig } from "./config.js";
import { controlRoutes } from "./group/control-routes.js";
import { addressesOf, memberOf } from "./group/group.js";
import { joinGroup } from "./group/joining.js";
import { LeaderGate } from "./group/leader-gate.js";
import { distrustIfCommitsLost } from "./group/lost-commits.js";
import { Participant } from "./group/participant.js";
import { Peers, removedReason } from "./group/peers.js";
import type { Term } from "./group/term.js";
import { Voter } from "./group/voter.js";
import { newMemberId, voterState } from "./group/voter-record.js";
import { type EarlierEvent, type Leader, openLeader } from "./leader.js";
import type { ScheduledPass } from "./lifecycle/schedule.js";
import { ReportedClock } from "./membership/reported-clock.js";
import { declareGroup, LeaderGauges, meteredDisk, type SuperNodeInstruments, superNodeInstruments } from "./metrics.js";
import { withForwarding } from "./forwarding/forward-route.js";
import { reseed } from "./reseed/reseed.js";
import { NodeChannels } from "./state/node-channels.js";
import type { KeyHolder } from "./access/data-key-routes.js";
import { reportMissingFlag } from "./access/auto-encryption.js";

/** Long enough for a change that is being stored; watches and heartbeats end at once. */
const graceMs = 2000;

const joinTokenMs = 60 * 60 * 1000;

export interface SuperNodeOptions {
  readonly config: SuperNodeConfig;
  readonly network: Network;
  /** Owned by the caller, which closes it after the SuperNode. */
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The version of this software, for status displays. */
  readonly version?: string;
  /** The registry for its metrics; by default they are not exposed. */
  readonly metrics?: Metrics;
  /** Facts about its process and host. Omit if it does not have a process of its own. */
  readonly processFacts?: () => ProcessFacts;
  /** Without it, the SuperNode may take a DataNode that has stopped for one that hangs. */
  readonly probePort?: PortProbe;
  /** Without it, the SuperNode does not report what takes its space. */
  readonly measureVolumes?: () => Promise<VolumeMeasurement[]>;
  /** If undefined, the cluster has no TLS, and all callers have all rights. */
  readonly security?: SuperNodeSecurity | undefined;
  /**
   * Called if the SuperNode cannot continue, because its disk refused a write, or its store is damaged. It makes no
   * further changes; close it, and end the process if it has one of its own. It is called at most once.
   */
  readonly onFatal?: (error: QuorumError) => void;
  /** Called at most once, if the SuperNode was removed from its cluster. It serves nothing any more, so close it. */
  readonly onLeft?: () => void;
  /**
   * Runs a lifecycle pass over a bucket, as a client of this SuperNode. If undefined, the rules are applied only on
   * request.
   *
   * @param superNode its cluster, and the address on which it listens
   */
  readonly runLifecycle?: (
    superNode: { readonly address: string; readonly clusterId: string },
    bucket: string,
    pass: ScheduledPass,
  ) => Promise<void>;
  /** Runs the replicator for one other site, until the signal is aborted. Without it, no site can be added. */
  readonly runSite?: (
    superNode: { readonly address: string; readonly clusterId: string },
    link: SiteLink,
    signal: AbortSignal,
  ) => Promise<void>;
  /** Without it, clients can neither encrypt nor decrypt. */
  readonly keyHolder?: KeyHolder | undefined;
  /** Serves everybody although TLS is not required. Default: only this process's user, on this machine. */
  readonly insecure?: boolean;
  /** This machine's name, which other SuperNodes are given if this one listens on all addresses. */
  readonly hostName?: string;
  /** Set if the store had to be rebuilt from its copy: what to tell the operator. */
  readonly repair?: string | undefined;
}

export interface SuperNodeSecurity {
  /** With `off`, callers that have a certificate or a login still use TLS, but nobody is required to. */
  readonly tlsMode: TlsSetting;
  /** Called before the SuperNode listens; from then on its network speaks TLS. `clock` dates certificates. */
  readonly open: (clusterId: string, clock?: Clock) => Promise<Authority>;
  /**
   * Like `open`, for a lost store: takes the cluster id from the authority. @returns false if there is no authority yet
   */
  readonly openKnown: (clock?: Clock) => Promise<boolean>;
  /** Stores the first administrator's login durably. Its key is created afterwards. */
  readonly keepLogin?: (login: Login) => Promise<void>;
  /** The first administrator's key, if one has to be created. Default: a random one. */
  readonly operatorKey?: KeyPair | undefined;
}

export interface StartedSecurity {
  /** A key with all rights, if this start had to create one. This is the only place where its secret is returned. */
  readonly operatorKey: KeyPair | undefined;
  /** A token that admits new nodes for an hour. */
  readonly joinToken: string;
  /** The authority's certificate, in PEM. */
  readonly authority: string;
}

/** A running SuperNode. */
export interface SuperNode {
  /** `host:port` with the real port. */
  readonly address: string;
  readonly clusterId: string;
  /** Whether it serves the cluster at the moment. A single SuperNode always does. */
  readonly isLeader: boolean;
  /** Undefined if TLS is off. */
  readonly security: StartedSecurity | undefined;
  /** For its metrics. Only the leader's name buckets, so the others check no key. */
  readonly checkScraper: ScraperCheck;
  /** Stops serving; what was stored stays. Idempotent. */
  close(): Promise<void>;
}

/**
 * Starts a SuperNode on its store. With an empty store it creates a cluster, unless it is told to join one or to
 * rebuild the store. One of several SuperNodes does not wait for the others, except when it first joins.
 *
 * @throws QuorumError `invalid_argument` if the settings do not fit the store, `precondition_failed` if this SuperNode
 *   was removed, `unavailable` if the port is taken or it cannot join; what `reseed` throws
 */
export async function startSuperNode(options: SuperNodeOptions): Promise<SuperNode> {
  const { config, log, version = "", metrics = new Metrics(), security } = options;
  const clock = new ReportedClock(options.clock);
  const instruments = superNodeInstruments(metrics);
  const monitoredDisk = watchedDisk(options.disk, (error) => {
    log.error("supernode.disk-failed", { reason: error.message });
    options.onFatal?.(error);
  });
  const disk = meteredDisk(monitoredDisk, clock, (seconds) => instruments.commitSeconds.observe(seconds));
  const { reseedFrom: addresses, generation = 0, reseedLost: lost = [] } = config;
  const isReseeded =
    addresses.length > 0 &&
    (await reseed({
      ...options,
      addresses,
      generation,
      lost,
      disk,
      version,
      machinesPair: security?.operatorKey,
      hasTls: (await security?.openKnown(clock)) ?? false,
    }));
  const server = new Server({
    ...options,
    clock,
    disk,
    version,
    metrics,
    instruments,
    isReseeded,
  });
  try {
    return await server.start();
  } catch (error) {
    await server.close();
    throw error;
  }
}

function reseededEvent(warnings: readonly string[]): EarlierEvent {
  const message = ["the SuperNode's store was rebuilt from what the DataNodes know", ...warnings].join("; ");
  return { kind: "supernode.reseeded", message };
}

interface ServerOptions extends SuperNodeOptions {
  readonly clock: ReportedClock;
  readonly version: string;
  readonly metrics: Metrics;
  readonly instruments: SuperNodeInstruments;
  readonly isReseeded: boolean;
}

/** Wires a SuperNode together: the voter, which always runs, and the leader's services, which run for one term. */
class Server {
  readonly #options: ServerOptions;
  readonly #voter: Voter;
  readonly #participant: Participant;
  /** For the calls that it forwards as a follower. */
  readonly #dataNodes: NodeChannels;
  readonly #gauges: LeaderGauges;
  readonly #gate = new LeaderGate();
  readonly #tookOver = new Notifier();
  readonly #reseeded = new Notifier();
  readonly #stop = new AbortController();
  readonly #admitsExpiredAfterMs: () => number;
  /** The address under which others reach it. */
  #address = "";
  #listener: Listener | undefined;
  #leader: Leader | undefined;
  #running: Promise<void> | undefined;
  /** What has happened to the store since the last leader's services started. */
  readonly #earlierEvents: EarlierEvent[] = [];
  #closing: Promise<void> | undefined;
  #failure: QuorumError | undefined;

  constructor(options: ServerOptions) {
    const { metrics, network, security } = options;
    this.#options = options;
    this.#admitsExpiredAfterMs = startRenewalGrace(options.clock, this.#stop.signal);
    if (options.repair !== undefined) this.#earlierEvents.push({ kind: "supernode.repaired", message: options.repair });
    if (options.isReseeded) this.#earlierEvents.push(reseededEvent([]));
    const voter = (this.#voter = new Voter({ ...options, onRetired: (reason) => this.#leave(reason) }));
    const hasTls = security !== undefined;
    this.#dataNodes = new NodeChannels({ ...options, hasTls, clusterId: () => voter.clusterId });
    this.#participant = new Participant({
      ...options,
      voter,
      hasTls,
      peers: new Peers({ voter, network, hasTls, clock: options.clock }),
      serve: (term) => this.#takeOver(term),
      rejoin: () => this.#join(),
    });
    this.#gauges = new LeaderGauges(metrics);
    declareGroup(metrics, () => this.#gate.term && this.#leader?.roster.list());
  }

  async start(): Promise<SuperNode> {
    const { config, network, security, insecure, disk, clock } = this.#options;
    const [voter, participant, gate] = [this.#voter, this.#participant, this.#gate];
    await this.#prepareStore();
    // Id 0 means that this SuperNode has always been alone, so it leads without an election.
    const soleLeader = voter.state.id === 0 ? await this.#openLeader(participant.leadAlone()) : undefined;
    // A sole leader has just opened its authority. A SuperNode that is still joining has no cluster id yet.
    if (!soleLeader)
      await (voter.clusterId === "" ? security?.openKnown(clock) : security?.open(voter.clusterId, clock));
    const forwarding = { link: () => participant.forwardingLink, memberId: () => voter.state.id };
    const routes = [
      ...gate.routes.map((route) => withForwarding(route, forwarding)),
      ...controlRoutes({
        voter,
        participant,
        gate,
        dataNodes: this.#dataNodes,
        disk,
        tlsMode: security?.tlsMode,
        clock,
      }),
    ];
    const relaysTo = () => this.#leader?.relaysTo() ?? [];
    const { address } = (this.#listener = await network.listen({
      host: config.host,
      port: config.port,
      routes,
      relaysTo,
      isOwnerOnly: () => !insecure && security?.tlsMode !== "required",
    }));
    this.#address = this.#advertisedAddress(address);
    if (soleLeader) this.#running = this.#serve(soleLeader).then(() => participant.run(this.#address));
    else await this.#enterGroup();
    reportMissingFlag(this.#options);
    return {
      address,
      clusterId: voter.clusterId,
      get isLeader() {
        return gate.term !== undefined;
      },
      security: await this.#startSecurity(address),
      checkScraper: (scraper) => this.#leader?.checkScraper(scraper) ?? "unchecked",
      close: () => this.close(),
    };
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #prepareStore(): Promise<void> {
    const { config, disk, random } = this.#options;
    const { id, group, retired: whyUnusable } = this.#voter.state;
    const identity = ControlStore.identityOn(disk);
    const wantsToJoin = (config.join ?? []).length > 0;
    if (whyUnusable !== "") {
      const message = `${whyUnusable}; to add this one again, start it with an empty data directory and --join`;
      throw new QuorumError({ code: "precondition_failed", message });
    }
    if (identity) checkReplicas(identity, config.replicas);
    await distrustIfCommitsLost(this.#voter, this.#options);
    if (group) return;
    if (identity && wantsToJoin) {
      throw invalidArgument(
        `this data directory already holds cluster ${identity.clusterId}; to join other SuperNodes, use an empty one`,
      );
    }
    if (id !== 0 && !wantsToJoin)
      throw invalidArgument("this SuperNode has not finished joining; start it with --join again");
    if (id === 0 && wantsToJoin) await this.#voter.begin(voterState({ id: newMemberId(random) }));
  }

  /**
   * Unless it is the only one, a member must keep its address. That also prevents a copy of its store from voting
   * alongside it.
   */
  #advertisedAddress(listening: string): string {
    const { config, hostName = "localhost" } = this.#options;
    const address = config.advertise || listening.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, hostName);
    const { id, group } = this.#voter.state;
    const registeredAddress = memberOf(group, id)?.address ?? address;
    if (registeredAddress === address || group?.members.length === 1) return address;
    throw invalidArgument(
      `this data directory belongs to the SuperNode at ${registeredAddress}, not ${address}; start it under that address, ` +
        "or join as a new SuperNode with an empty data directory",
    );
  }

  async #enterGroup(): Promise<void> {
    const { config, disk, log } = this.#options;
    if (!this.#voter.state.group) await this.#join();
    const identity = ControlStore.identityOn(disk);
    if (identity) checkReplicas(identity, config.replicas);
    const { id, group, accepted } = this.#voter.state;
    // A SuperNode that has accepted nothing has no copy of the state, so it cannot lead, even as the only member.
    const willLeadAlone = !isZeroBallot(accepted) && group?.members.every((member) => member.id === id);
    this.#running = this.#participant.run(this.#address);
    if (willLeadAlone) await Promise.race([this.#tookOver.next(), this.#running]);
    else log.info("supernode.started", { address: this.#address, cluster: this.#voter.clusterId });
    if (this.#failure) throw this.#failure;
  }

  #join(): Promise<void> {
    const { config, security } = this.#options;
    const { state, clusterId } = this.#voter;
    const addresses = [...(config.join ?? []), ...addressesOf(state.group)];
    return joinGroup(
      { id: state.id, address: this.#address, spare: config.spare ?? false },
      { ...this.#options, addresses, clusterId, hasTls: security !== undefined, signal: this.#stop.signal },
    );
  }

  async #openLeader(term: Term): Promise<Leader> {
    const { security, runLifecycle, runSite } = this.#options;
    const ownIdentity = () => ({ address: this.#listener?.address ?? "", clusterId: this.#voter.clusterId });
    return (this.#leader = await openLeader({
      ...this.#options,
      term,
      address: () => this.#address,
      tlsMode: security?.tlsMode ?? "off",
      openAuthority: security?.open,
      machinesPair: security?.operatorKey,
      onRemoved: () => this.#voter.retire(removedReason),
      onReseeded: (warnings) => {
        this.#earlierEvents.push(reseededEvent(warnings));
        this.#reseeded.announce();
        return Promise.race([this.#tookOver.next(this.#stop.signal), term.ended()]);
      },
      runLink: runSite && ((link, signal) => runSite(ownIdentity(), link, signal)),
      runPass: runLifecycle && ((bucket, pass) => runLifecycle(ownIdentity(), bucket, pass)),
      gauges: this.#gauges,
      admitsExpiredAfterMs: this.#admitsExpiredAfterMs,
    }));
  }

  async #takeOver(term: Term): Promise<void> {
    try {
      await this.#serve(await this.#openLeader(term));
    } catch (thrown) {
      if (term.isOver) return;
      // Stop campaigning: it would keep winning elections without being able to serve.
      this.#failure = QuorumError.from(thrown);
      this.#participant.close();
      this.#options.onFatal?.(this.#failure);
    }
  }

  async #serve(leader: Leader): Promise<void> {
    if (!this.#stop.signal.aborted) {
      leader.start(this.#earlierEvents.splice(0));
      this.#gate.open(leader.term, leader.routes);
      this.#tookOver.announce();
      void this.#restoreOperator(leader);
    }
    const served = new AbortController();
    await Promise.race([leader.term.ended(), this.#reseeded.next(served.signal)]);
    served.abort();
    this.#gate.shut();
    this.#gauges.clear();
    await leader.close();
    this.#leader = undefined;
    if (!leader.term.isOver && !this.#stop.signal.aborted) await this.#takeOver(leader.term);
  }

  /** A single SuperNode does this when it starts. One of several does not lead by then. */
  async #restoreOperator({ term, keys }: Leader): Promise<void> {
    const { security, log } = this.#options;
    if (!security?.operatorKey || security.tlsMode === "off" || (term.group?.members.length ?? 1) === 1) return;
    await keys.createOperator().catch((thrown: unknown) => {
      log.warn("access.operator-not-restored", { reason: QuorumError.from(thrown).message });
    });
  }

  async #startSecurity(listening: string): Promise<StartedSecurity | undefined> {
    const { security } = this.#options;
    if (!security || security.tlsMode === "off") return undefined;
    const authority = await security.open(this.#voter.clusterId);
    const login = { endpoints: [listening], clusterId: this.#voter.clusterId, authority: authority.certificate };
    // An outdated store takes no new key.
    const keys = ControlStore.identityOn(this.#options.disk)?.isOutdated ? undefined : this.#leader?.keys;
    return {
      operatorKey: await keys?.createOperator(async (key) => security.keepLogin?.({ ...login, key })),
      joinToken: authority.joinToken(joinTokenMs, { epoch: keys ? tokenEpochOf(keys.state) : "" }).joinToken,
      authority: authority.certificate,
    };
  }

  #leave(reason: string): void {
    this.#options.log.warn("supernode.left", { reason });
    this.#participant.close();
    this.#options.onLeft?.();
  }

  async #close(): Promise<void> {
    this.#stop.abort();
    // In a group, answer `notLeader` from now on, so that callers turn to another SuperNode.
    if (this.#voter.state.group) this.#gate.shut();
    this.#leader?.stop();
    await this.#listener?.close(graceMs);
    await this.#leader?.close();
    this.#participant.close();
    this.#dataNodes.close();
    await this.#running;
    await this.#voter.settled();
    if (this.#listener) this.#options.log.info("supernode.stopped");
  }
}
