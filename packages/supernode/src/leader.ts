/** The services of the SuperNode that leads. They start from the stored control state and last for one term. */
import { setMaxListeners } from "node:events";
import {
  type CallContext,
  deadHosts,
  type KeyPair,
  type Log,
  type Network,
  type NodeId,
  type PortProbe,
  type Random,
  type Route,
  Semaphore,
  splitAddress,
  unaryRoute,
} from "@quorumfs/core";
import { type Bucket, MaintenanceServiceService } from "@quorumfs/proto";
import { RefusalAudit, verdictOnScraper } from "@quorumfs/security";
import type { ScraperCheck } from "@quorumfs/service/http";
import type { Metrics } from "@quorumfs/service/metrics";
import type { ProcessFacts, VolumeMeasurement } from "@quorumfs/service/process";
import { AccessKeys } from "./access/access-keys.js";
import { accessRoutes } from "./access/access-routes.js";
import { appliedFileRoutes } from "./access/applied-files.js";
import { awaitKeysRoute } from "./access/await-keys.js";
import { dataKeyRoutes, type KeyHolder } from "./access/data-key-routes.js";
import { Documents } from "./access/documents.js";
import { explainRoutes } from "./access/explain-routes.js";
import { GatewayKeys } from "./access/gateway-keys.js";
import { callersOf, guardSuperNode, KnownKeys } from "./access/guard.js";
import { KeyConfirmations } from "./access/key-confirmations.js";
import { blockTestOf, followBlocks, withoutBlockedRules } from "./access/public-blocks.js";
import { ActivityHistory } from "./activity/activity-history.js";
import { activityRoutes } from "./activity/activity-routes.js";
import { workloadRoutes } from "./activity/workload-routes.js";
import { adminRoutes } from "./admin-service.js";
import { AcceptedGaps } from "./audit/accepted-gaps.js";
import { AuditHeads } from "./audit/audit-heads.js";
import { auditRoutes } from "./audit/audit-routes.js";
import { FormerAuditModes } from "./audit/former-modes.js";
import type { Authority } from "./authority/authority.js";
import type { TlsSetting } from "./authority/tls-setting.js";
import { trustRoutes } from "./authority/trust-service.js";
import { auditModeText } from "./buckets/audit-mode.js";
import { Buckets } from "./buckets/buckets.js";
import { Deletion, recoverDeletions } from "./buckets/deletion.js";
import { QuotaClaims } from "./buckets/quota-claims.js";
import { QuotaLedger } from "./buckets/quota-ledger.js";
import { watchQuotas } from "./buckets/quotas.js";
import { NotificationTargets } from "./buckets/notification-targets.js";
import { BucketPolicies } from "./buckets/policies.js";
import { parsedSettingsOf, settingsRoutes } from "./buckets/settings.js";
import { replicationRoutes } from "./buckets/replications.js";
import { BucketUsage } from "./buckets/usage.js";
import { declareUsage, ScrapedUsage } from "./buckets/usage-metrics.js";
import { clusterRoutes } from "./cluster-service.js";
import { ClusterState } from "./cluster/cluster-state.js";
import { conditionOf } from "./cluster/condition.js";
import { ControlStore } from "./cluster/control-store.js";
import { envelopeRecorder } from "./cluster/envelopes.js";
import { jobRateRoute } from "./cluster/job-rate.js";
import { protectionRoutes } from "./protection/protection-routes.js";
import { RequestLog } from "./cluster/request-log.js";
import type { SuperNodeConfig } from "./config.js";
import { EventLog, type Notice } from "./events/event-log.js";
import { eventRoutes } from "./events/event-routes.js";
import { GatewayList } from "./gateways/gateway-list.js";
import { administerRoute } from "./minio/admin-route.js";
import { gatewayRoutes } from "./gateways/gateway-routes.js";
import { Roster } from "./group/roster.js";
import { rosterRoutes } from "./group/roster-routes.js";
import type { Term } from "./group/term.js";
import { LayoutChanges } from "./layout/layout-changes.js";
import { LayoutDriver } from "./layout/layout-driver.js";
import { layoutRoutes } from "./layout/layout-routes.js";
import { recoveryRoutes } from "./recovery/recovery-routes.js";
import { LifecyclePasses } from "./lifecycle/passes.js";
import { LifecycleSchedule, type LifecycleScheduleOptions } from "./lifecycle/schedule.js";
import { loginRoutes } from "./login/login-routes.js";
import { CommitRecords } from "./membership/commit-records.js";
import { silencesFor } from "./membership/copies.js";
import { Heartbeats } from "./membership/heartbeats.js";
import { Joins } from "./membership/joins.js";
import { SilentNodes } from "./membership/silent-nodes.js";
import type { ReportedClock } from "./membership/reported-clock.js";
import {
  declareAuthority,
  declareGateways,
  declareReadings,
  declareSchedules,
  declareSites,
  type SuperNodeInstruments,
} from "./metrics.js";
import { relayedNodes } from "./cluster/relay.js";
import { Reseeder } from "./reseed/reseeder.js";
import { BucketCommits } from "./snapshots/bucket-commits.js";
import { SnapshotScheduler } from "./snapshots/scheduler.js";
import { snapshotRoutes } from "./snapshots/snapshot-routes.js";
import { Snapshots } from "./snapshots/snapshots.js";
import { SnapshotUpkeep } from "./snapshots/upkeep.js";
import { DataNodes } from "./state/data-nodes.js";
import { StateQueries } from "./state/state-queries.js";
import { Watchers } from "./watchers.js";
import { newChangeId } from "./sites/offered-users.js";
import { Sites, type SitesOptions } from "./sites/sites.js";
import { endAutoEncryptionRoute } from "./access/auto-encryption.js";

/**
 * Changes to the cluster are rare and take an fsync each, so a longer queue would mean waiting for more than a second.
 */
const waitingChangesMax = 1000;

const noProcessFacts: ProcessFacts = { runtimeVersion: "", filesOpen: 0, filesMax: 0 };

export interface LeaderOptions {
  readonly term: Term;
  readonly config: SuperNodeConfig;
  /** The address under which others reach this SuperNode; known once it listens. */
  readonly address: () => string;
  readonly hostName?: string;
  readonly tlsMode: TlsSetting;
  readonly insecure?: boolean;
  /** The pair that is derived from the cluster secret. */
  readonly machinesPair: KeyPair | undefined;
  /** Undefined if the cluster has no TLS. */
  readonly openAuthority: ((clusterId: string, clock: ReportedClock) => Promise<Authority>) | undefined;
  /** Called when this SuperNode has removed itself from its group. */
  readonly onRemoved: () => Promise<void>;
  /** Replaces these services by new ones, which start from the rebuilt store. */
  readonly onReseeded: (warnings: readonly string[]) => Promise<void>;
  /** If undefined, lifecycle rules are applied only on request. */
  readonly runPass: LifecycleScheduleOptions["run"] | undefined;
  readonly keyHolder?: KeyHolder | undefined;
  readonly runLink: SitesOptions["run"];
  readonly version: string;
  readonly gauges: Pick<Metrics, "gauge">;
  readonly instruments: SuperNodeInstruments;
  readonly processFacts?: () => ProcessFacts;
  readonly probePort?: PortProbe;
  readonly measureVolumes?: () => Promise<VolumeMeasurement[]>;
  readonly network: Network;
  /** From `startRenewalGrace`, which outlasts a term. */
  readonly admitsExpiredAfterMs: () => number;
  readonly clock: ReportedClock;
  readonly random: Random;
  readonly log: Log;
}

/** What has happened to the store before these services began, and so could not be reported yet. */
export interface EarlierEvent {
  readonly kind: "supernode.reseeded" | "supernode.repaired";
  readonly message: string;
}

export interface Leader {
  readonly term: Term;
  readonly routes: readonly Route[];
  readonly keys: AccessKeys;
  readonly roster: Roster;
  readonly checkScraper: ScraperCheck;
  readonly relaysTo: () => ClusterState["members"];
  /** Starts the background work; call once the SuperNode listens. */
  start(earlier: readonly EarlierEvent[]): void;
  /** Ends the background work and all streams. Idempotent. */
  stop(): void;
  /** Stops, and waits for pending commits. Idempotent. */
  close(): Promise<void>;
}

/**
 * @throws QuorumError `invalid_argument` if the store's cluster has another N; `corrupt`; `unknown_outcome` if the term
 *   ends
 */
export async function openLeader(options: LeaderOptions): Promise<Leader> {
  const { term, config, address, tlsMode, version, gauges, instruments, network, clock, random, log } = options;
  const { disk } = term;
  const { initialNodes, partitions } = config;
  const { keyHolder } = options;
  const namedKeys = keyHolder && { encryptsByDefault: keyHolder.encryptsByDefault };
  const store = await ControlStore.open({
    disk,
    random,
    replicas: config.replicas,
    survives: config.survives,
    ...namedKeys,
  });
  const state = new ClusterState({ store, wallMs: clock.wallMs(), tlsMode, insecure: options.insecure, namedKeys });
  const { clusterId } = state;
  await recoverDeletions(state);
  const authority = await options.openAuthority?.(clusterId, clock);
  const stopping = new AbortController();
  // Every watch listens to this signal, and Node.js would warn of a leak beyond ten listeners.
  setMaxListeners(0, stopping.signal);
  // Serializes changes, so that each one sees what the previous one has stored.
  const changes = new Semaphore({
    unitsMax: 1,
    waitingMax: waitingChangesMax,
    refusal: { message: `${waitingChangesMax} changes are already waiting to be stored; try again later` },
  });
  const events = new EventLog({ disk, clock, log });
  const notice: Notice = (kind, message, details) => events.notice(kind, message, details);
  const history = new ActivityHistory({
    nodes: () => state.nodes,
    isAlone: () => term.group === undefined,
    disk,
    clock,
    log,
  });
  const heartbeats = new Heartbeats({
    state,
    history,
    events,
    clock,
    log,
    times: config,
    onEnvelopes: envelopeRecorder({ state, changes, log }),
  });
  const commitRecords = new CommitRecords({ state, changes, clock, log });
  const layoutChanges = new LayoutChanges({ state, changes, initialNodes, notice, instruments, clock, log });
  const { deadAfterMs } = config;
  const driver = new LayoutDriver({ state, layoutChanges, changes, deadAfterMs, notice, clock, log });
  const hasTls = authority !== undefined;
  const reseeder = new Reseeder({ ...options, state, changes, disk, hasTls, stopping: stopping.signal });
  const joins = new Joins({
    onOutdated: () => void reseeder.mendIfSingleMachine(),
    state,
    heartbeats,
    changes,
    initialNodes,
    hasMinioRules: config.hasMinioRules,
    hasFirstBucket: config.hasFirstBucket ?? true,
    survives: config.survives ?? 0,
    partitions,
    silences: silencesFor(deadAfterMs, config.movedAfterMs),
    notice,
    instruments,
    clock,
    log,
  });
  const requests = new RequestLog({ state, disk, log });
  const forwarderOf = (node: NodeId) =>
    term.group?.members.find(({ id }) => id === heartbeats.forwarderOf(node))?.address;
  const dataNodes = new DataNodes({ network, state, clock, version, hasTls, forwarderOf });
  const silentNodes = new SilentNodes({
    state,
    dataNodes,
    heartbeats,
    probePort: options.probePort,
    clock,
    stopping: stopping.signal,
  });
  const queries = new StateQueries({ state, dataNodes, initialNodes, instruments, clock });
  const settingsOf = (bucket: Bucket) => parsedSettingsOf(bucket, { state, log });
  // A change of the keys counts as one of the view, so that the DataNodes notice a store that lacks it.
  const keys = new AccessKeys({
    disk,
    commit: (writes) => state.apply({}, writes),
    isBlocked: blockTestOf(state, settingsOf),
    hasBucket: (name) => state.bucket(name) !== undefined,
    members: () => state.members,
    isShared: () => state.buckets.some(({ site }) => site?.withUsers),
    newChangeId: (isRevocation) => newChangeId(state.buckets, { random, isRevocation }),
    changes,
    hasLogins: tlsMode !== "off",
    machinesPair: options.machinesPair,
    notice,
    clock,
    random,
    log,
  });
  const auditModes = new FormerAuditModes(disk);
  const refusals = new RefusalAudit({
    send: (entries, call) => dataNodes.recordRefusals(entries, call),
    isAudited: (name) => auditModeText(state.bucket(name)?.audit) !== "off",
    clock,
    log,
  });
  const deletion = new Deletion({
    keys,
    auditModes,
    state,
    changes,
    requests,
    queries,
    timeoutMs: config.deletionTimeoutMs,
    notice,
    clock,
    log,
  });
  const { loadsEveryMs } = config;
  const watchers = new Watchers();
  if (clock.pace) {
    // A single machine has nobody to fail over to.
    const isAlone = () => term.group === undefined && state.members.length === 1 && !state.change;
    clock.pace.mayRest = () =>
      isAlone() && watchers.count === 0 && state.members.every(({ id }) => state.healthOf(id) === "up");
  }
  declareReadings(gauges, { state, heartbeats, events, watchers, driver });
  const roster = new Roster({ ...options, state, changes, events, stopping: stopping.signal });
  const knownKeys = new KnownKeys({ keys, clusterId, clock });
  const gateways = new GatewayKeys(keys);
  const gatewayList = new GatewayList({
    disk,
    deadHosts: () =>
      deadHosts(state.members.map(({ id, address }) => ({ address, isUp: state.healthOf(id) !== "down" }))),
    clock,
    log,
  });
  declareGateways(gauges, gatewayList);
  const buckets = new Buckets({
    state,
    queries,
    hasMinioRules: config.hasMinioRules,
    auditModes,
    changes,
    requests,
    initialNodes,
    notice,
    clock,
    log,
  });
  const quotas = { state, changes, queries, ledger: new QuotaLedger(), stopping: stopping.signal, notice, clock, log };
  const usage = new BucketUsage({ ...quotas, disk });
  declareUsage(gauges, new ScrapedUsage({ ...quotas, dataNodes, usage }));
  const policies = new BucketPolicies({ state, access: keys.state, settingsOf });
  const documents = new Documents({ access: keys.state, changes, notice, log });
  const targets = new NotificationTargets({ state, changes, settingsOf, disk, log });
  const lifecycle = { state, changes, settingsOf, dayMs: config.lifecycleDayMs, disk, instruments, notice, clock, log };
  const passes = new LifecyclePasses(lifecycle);
  const { runPass: run } = options;
  const schedule = run && new LifecycleSchedule({ ...lifecycle, passes, run, stopping: stopping.signal });
  const confirmations = new KeyConfirmations({ clock, log });
  const servers = { keys, state, gatewayList, confirmations, clock };
  const settings = {
    ...quotas,
    hasTls,
    requests,
    targets,
    policies,
    servers,
    timeoutMs: config.deletionTimeoutMs,
  };
  const snapshotOptions = { ...quotas, requests, dataNodes, commits: new BucketCommits({ ...quotas, requests }) };
  const snapshots = new Snapshots(snapshotOptions);
  const sites = new Sites({ ...settings, buckets, snapshots, keys, documents, run: options.runLink, disk, random });
  declareSites(gauges, sites);
  const scheduler = new SnapshotScheduler({ ...snapshotOptions, snapshots, settingsOf, sites });
  declareSchedules(gauges, scheduler);
  const authorityExpiresAtMs = tlsMode === "off" ? undefined : authority?.expiresAtMs;
  declareAuthority(gauges, authorityExpiresAtMs);
  const relaysTo = () => relayedNodes(state, { address: address(), hostName: options.hostName });
  const routes = [
    ...clusterRoutes({
      access: keys.state,
      state,
      joins,
      heartbeats,
      queries,
      loadsEveryMs,
      relayPort: () => (relaysTo().length > 0 ? splitAddress(address()).port : undefined),
      clock,
      stopping: stopping.signal,
    }),
    ...layoutRoutes({ state, layoutChanges, driver, silentNodes, clock, stopping: stopping.signal }),
    ...recoveryRoutes({ state, layoutChanges, driver, silentNodes, changes, notice }),
    ...adminRoutes({
      state,
      buckets,
      deletion,
      driver,
      scheduler,
      keys,
      initialNodes,
      version,
      startedAtMs: clock.wallMs(),
      authorityExpiresAtMs,
      askedToSurvive: config.isSurvivesImplied || !config.survives ? undefined : config.survives,
      process: () => ({ wallMs: clock.machine.wallMs(), ...(options.processFacts?.() ?? noProcessFacts) }),
    }),
    ...settingsRoutes(settings),
    ...snapshotRoutes({ ...snapshotOptions, snapshots }),
    ...usage.routes,
    new QuotaClaims(quotas).route,
    unaryRoute(MaintenanceServiceService.getSpace, async () => ({
      volumes: (await options.measureVolumes?.()) ?? [],
      content: undefined,
    })),
    ...replicationRoutes({ state, sites, clock }),
    ...sites.routes,
    ...passes.routes,
    ...targets.routes,
    jobRateRoute({ state, changes, notice }),
    ...protectionRoutes({ state, queries, changes, layoutChanges, driver, roster, notice }),
    ...appliedFileRoutes({ access: keys.state, changes, sites }),
    ...accessRoutes({
      keys,
      documents,
      gateways,
      servers,
      confirmations,
      keysOfferedTo: (principal) =>
        sites.keysOfferedTo(principal)?.map((key) => withoutBlockedRules(key, keys.state.blockedBuckets)),
      state,
      clock,
      stopping: stopping.signal,
    }),
    awaitKeysRoute(servers),
    administerRoute({ keys, knownKeys, documents, confirmations, settings, random }),
    ...dataKeyRoutes({ state, keyHolder }),
    endAutoEncryptionRoute({ state, keyHolder, changes, notice }),
    ...explainRoutes({ state, dataNodes, keys, knownKeys, changes, settingsOf, clock }),
    ...loginRoutes({ keys, knownKeys, clusterId, clock, random, log }),
    ...gatewayRoutes({ state, keys, knownKeys, gateways, gatewayList, clock, log }),
    ...auditRoutes({
      heads: new AuditHeads({ disk, clock, log }),
      gaps: new AcceptedGaps({ disk, notice, clock, log }),
      state,
    }),
    ...trustRoutes({ authority, tlsMode, clusterId, keys: knownKeys, storedKeys: keys, gateways, notice, clock }),
    ...activityRoutes({ history, watchers, stopping: stopping.signal }),
    ...workloadRoutes({ disk, log }),
    ...rosterRoutes({ roster, address, network, hasTls, clock }),
    reseeder.route,
    ...eventRoutes({ events, watchers, stopping: stopping.signal }),
  ];
  const stop = (): void => {
    stopping.abort();
    driver.close();
    commitRecords.close();
    heartbeats.close();
    deletion.close();
    history.close();
  };
  const { admitsExpiredAfterMs } = options;
  const callers = callersOf({ state, keys: knownKeys, policies, admitsExpiredAfterMs, clock });
  return {
    term,
    checkScraper: (scraper) => (tlsMode === "off" ? "unchecked" : verdictOnScraper(callers, scraper)),
    keys,
    roster,
    relaysTo,
    routes: guardSuperNode(
      routes.map((route) => afterEvents(route, term, events)),
      {
        state,
        keys: knownKeys,
        callers,
        refusals,
        authority: authority?.certificate,
        clock,
      },
    ),
    start: (earlier) => {
      const isTakeover = (term.group?.members.length ?? 1) > 1;
      const fields = { address: address(), term: term.number };
      for (const { kind, message } of earlier) notice(kind, message, { fields: { address: address() } });
      if (isTakeover) {
        heartbeats.inheritHealth();
        notice("supernode.elected", `the SuperNode at ${address()} is now the leader`, { fields });
      } else {
        recordStart({ events, address: address(), nowMs: clock.wallMs() });
      }
      roster.start();
      driver.start();
      if (state.isOutdated) void reseeder.mendIfSingleMachine();
      void watchQuotas({ ...quotas, dataNodes });
      void silentNodes.watch();
      void usage.record();
      void policies.follow(stopping.signal);
      void keys.closeDefaultPair(stopping.signal);
      void followBlocks({ state, keys, changes, stopping: stopping.signal });
      void new SnapshotUpkeep({ ...snapshotOptions, snapshots }).run();
      void scheduler.run();
      schedule?.start();
      sites.start();
      const { text: condition } = conditionOf(state, initialNodes);
      log.info(isTakeover ? "supernode.elected" : "supernode.started", { ...fields, cluster: clusterId, condition });
    },
    stop,
    close: async () => {
      stop();
      await schedule?.ended();
      await sites.ended();
      await changes.settled();
      await keys.close();
      await events.close();
      await refusals.close();
      dataNodes.close();
    },
  };
}

/** In a group, holds an answer back until the events of its change are stored, so that they outlive this leader. */
function afterEvents(route: Route, term: Term, events: EventLog): Route {
  if (route.kind !== "unary") return route;
  const handle = async (request: unknown, call: CallContext): Promise<unknown> => {
    const response = await route.handle(request, call);
    if (term.group) await events.settled();
    return response;
  };
  return { ...route, handle };
}

function recordStart(start: { readonly events: EventLog; readonly address: string; readonly nowMs: number }): void {
  const { events, address, nowMs } = start;
  const { lastAliveAtMs, mayHaveRested } = events;
  const fields = { address };
  // The wall clock may have been set back.
  const awayMs = Math.max(0, nowMs - lastAliveAtMs);
  const downtimeText =
    lastAliveAtMs === 0
      ? "for the first time"
      : `after being down for ${mayHaveRested ? "at most" : "about"} ${Math.ceil(awayMs / 1000)} s`;
  const startFields = lastAliveAtMs === 0 ? fields : { ...fields, away_ms: awayMs };
  events.notice("supernode.started", `the SuperNode has started at ${address} ${downtimeText}`, {
    fields: startFields,
  });
}
