/** A whole run: start the cluster and its clients, inject faults, let it heal, and check every guarantee. */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, pause, QuorumError, type Random, unavailable } from "@quorumfs/core";
import { partyName } from "@quorumfs/local-cluster";
import { checkLinearizable, formatTimeline, type Operation, type Plot } from "@quorumfs/workload-generator";
import { Archive } from "../archive.js";
import { Prng } from "../simulation/prng.js";
import { fakeTimeEnvironment } from "./adapters/fake-time.js";
import type { Machine } from "./adapters/machine.js";
import type { VolumeKind } from "./adapters/volumes.js";
import { compareReplicas, type Copies, untilNoOrphanedChunks, readAll } from "./audit/final-state.js";
import { findViolations, type Violation } from "./audit/violations.js";
import { ClusterHealth } from "./bed/health.js";
import { TestBed } from "./bed/test-bed.js";
import { Driver } from "./driver.js";
import { RandomChoices } from "./faults/random-choices.js";
import { kindsOf } from "./faults/kinds.js";
import { ClaimProbes } from "./load/claim-probes.js";
import { writeColdFiles } from "./load/cold-files.js";
import { ControlLoad } from "./load/control-load.js";
import { ClientPool } from "./load/client-pool.js";
import type { FileSet, Target } from "./load/messages.js";
import { Samples } from "./load/samples.js";
import { snapshotBucket, SnapshotLoad } from "./load/snapshot-load.js";
import { versionedBucket, VersionLoad, type VersionsReport } from "./load/version-load.js";
import { accidentNames, type FaultName, loopFaultNames, type NemesisConfig } from "./options.js";
import { Progress } from "./progress.js";
import { type NemesisReport, rowsOf, type Verification } from "./report/report.js";
import { setupOf } from "./report/table.js";
import type { FaultRecord, Note } from "./timeline.js";

export interface RunOptions {
  readonly config: NemesisConfig;
  readonly version: string;
  readonly command: string;
  readonly machine: Machine;
  /** Ends the run early, with a partial report. */
  readonly signal: AbortSignal;
  /** Prints a progress line. */
  readonly printLine: (line: string) => void;
}

export interface RunResult {
  readonly report: NemesisReport;
  readonly plots: readonly Plot[];
}

const bucket = "files";
/** A bucket with R = 1 and W = N, so reads need one replica and writes need all. */
const narrowBucket = "narrow";
/** A bucket that always keeps N copies, since the fault `scheme` changes only the main bucket. */
const copiesBucket = "copies";
const operationTimeoutMs = 10_000;
/** Runs shorter than this scale their fault durations by `shortRunTimeScale`. */
const fullScaleMinutes = 3;
const shortRunTimeScale = 0.4;
/** Long enough for upload leases to expire and for the next sweep to find them. */
const chunksTimeoutMs = 150_000;
/** Shorter runs skip the check for leaked chunks, and use shorter upload leases. */
const leakCheckMinutesMin = 1;
/** After a failure, anything that has not stopped within this time is left for the watchdog process to clean up. */
const closeTimeoutMs = 20_000;
/**
 * The pause between bucket changes in runs that test leaders. Other runs make fewer changes, since each sends the whole
 * cluster view to every process.
 */
const busyControlMs = 250;
const calmControlMs = 1_500;

const numberedNames = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);
const coldFiles = [
  ...numberedNames(`${bucket}/nemesis/cold/`, 18),
  ...numberedNames(`${copiesBucket}/nemesis/cold/`, 8),
];

const mainFiles = numberedNames(`${bucket}/nemesis/small/`, 36);
const narrowFiles = numberedNames(`${narrowBucket}/nemesis/small/`, 8);
const loadFiles: FileSet = {
  small: [...mainFiles, ...narrowFiles],
  big: numberedNames(`${bucket}/nemesis/big/`, 8),
  narrowBucket,
  // The largest file takes two and a half chunks.
  bigBytesMax: 10 * 2 ** 20,
  directories: [
    { name: `${bucket}/nemesis/small/`, files: mainFiles },
    { name: `${narrowBucket}/nemesis/small/`, files: narrowFiles },
  ],
};

/** The clients that use the SDK, then one S3 client for each gateway. Each S3 client uses all gateways. */
function targetsOf(bed: TestBed, { clients }: NemesisConfig): readonly Target[] {
  const { endpoints, access } = bed;
  const { loadKey: key, tls } = access;
  const login = tls ? { ...tls.admin, key } : false;
  const sdk = (index: number): Target => ({ api: "sdk", endpoints, login, writeShards: index % 2 === 0 });
  const gateways = bed.s3Endpoints.map(({ address }) => address);
  const s3: Target = { api: "s3", gateways, key, authority: tls?.admin.authority };
  return [...Array.from({ length: clients }, (_, index) => sdk(index)), ...gateways.map(() => s3)];
}

export async function runNemesis(options: RunOptions): Promise<RunResult> {
  const { machine, config, printLine } = options;
  const workspace = await machine.workspace();
  const { kinds, skipped, volumes } = await supportedFaults(options, workspace.path);
  const run = new Run({ ...options, dataDir: workspace.path, volumes, faultNames: kinds, skipped });
  const { progress } = run;
  try {
    await progress.phase("starting the cluster", () => run.start());
    await progress.phase("injecting faults", () => run.injectFaults());
    await progress.phase("checking the healed cluster", () => run.auditHealedCluster());
    const result = run.result();
    const keep = config.keep || result.report.violations.length > 0;
    await progress.phase("stopping the cluster", () => run.close(keep));
    await workspace.close(keep);
    return keep ? { ...result, report: { ...result.report, evidence: workspace.path } } : result;
  } catch (error) {
    const keep = config.keep || progress.isGivenUp;
    await Promise.race([run.close(keep), pause(machine.clock, closeTimeoutMs)]);
    await workspace.close(keep);
    if (keep) printLine(`logs and data are in ${workspace.path}`);
    throw error;
  }
}

/** Determines which of the requested faults this machine supports. */
async function supportedFaults({ config, machine }: RunOptions, workspace: string) {
  const skipped: { name: FaultName; why: string }[] = [];
  const skipFaults = (faultNames: readonly FaultName[], why: string): void => {
    for (const name of faultNames) if (config.faults.includes(name)) skipped.push({ name, why });
  };
  if (!machine.canFindProcesses) {
    throw unavailable("this needs Linux: it uses /proc to find out which process owns a connection");
  }
  const volumesFor = async (faultNames: readonly FaultName[], kind: VolumeKind): Promise<VolumeKind | undefined> => {
    if (!faultNames.some((name) => config.faults.includes(name))) return undefined;
    const why = await machine.whyNoVolumes(kind, workspace);
    if (why === undefined) return kind;
    skipFaults(faultNames, `no ${kind} volume can be mounted here (${why})`);
    return undefined;
  };
  const volumes = (await volumesFor(loopFaultNames, "ext4")) ?? (await volumesFor(["disk-full"], "tmpfs"));
  if (!(await fakeTimeEnvironment("+0"))) skipFaults(["clock"], "faketime is not installed");
  const kinds = config.faults.filter((name) => !skipped.some((other) => other.name === name));
  return { kinds, skipped, volumes };
}

interface RunSetup extends RunOptions {
  readonly dataDir: string;
  /** The kind of small volume that every DataNode gets, if any. */
  readonly volumes: VolumeKind | undefined;
  readonly faultNames: readonly FaultName[];
  readonly skipped: NemesisReport["skipped"];
}

class Run {
  readonly progress: Progress;
  readonly #options: RunSetup;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #samples = new Samples();
  readonly #records: FaultRecord[] = [];
  readonly #notes: Note[] = [];
  readonly #violations: Violation[] = [];
  readonly #stop = new AbortController();
  #bed: TestBed | undefined;
  #admin: QuorumFs | undefined;
  #health: ClusterHealth | undefined;
  #clientPool: ClientPool | undefined;
  #control: ControlLoad | undefined;
  #versionLoad: VersionLoad | undefined;
  #snapshotLoad: SnapshotLoad | undefined;
  #claimProbes: ClaimProbes | undefined;
  #archive: Archive | undefined;
  #versions: VersionsReport | undefined;
  #driver: Driver | undefined;
  #copies: Copies | undefined;
  #startedAt = 0;
  /** When the final reads of the healed cluster began; Infinity until then. */
  #healedAt = Infinity;
  #endedAt = 0;
  #finalChecksRan = false;

  constructor(options: RunSetup) {
    this.#options = options;
    this.#clock = options.machine.clock;
    this.#random = options.machine.seededRandom(options.config.seed);
    this.progress = new Progress({
      clock: this.#clock,
      printLine: (line) => options.printLine(`${this.#elapsed()}  ${line}`),
    });
    const { timeoutMinutes } = options.config;
    if (timeoutMinutes !== undefined) this.#clock.after(timeoutMinutes * 60_000, () => this.#onTimeout());
    const stop = (): void => this.#stop.abort();
    if (options.signal.aborted) stop();
    options.signal.addEventListener("abort", stop, { once: true });
  }

  async start(): Promise<void> {
    const { config, machine, dataDir, volumes, printLine } = this.#options;
    const { watchdog } = machine;
    const { progress } = this;
    const { servers, superNodes, gateways, tls, encrypt } = config;
    printLine(`seed ${config.seed}: starting in ${dataDir}: ${setupOf(config)}`);
    const bed = await TestBed.start({
      ...{ nodes: config.nodes, replicas: config.replicas, zones: config.zones, dataDir, volumes, watchdog },
      clock: this.#clock,
      random: this.#random,
      progress,
      ...{ servers, superNodes, gateways, tls, encrypt, buckets: [bucket, narrowBucket] },
      uploadLease: config.minutes < leakCheckMinutesMin ? "12s" : "40s",
      clientPids: () => this.#clientPool?.pids ?? [],
      onExit: (party, exitDescription) => this.#onExit(party, exitDescription),
    });
    this.#bed = bed;
    const admin = await bed.connect();
    this.#admin = admin;
    const health = new ClusterHealth({
      client: admin,
      clock: this.#clock,
      bucket,
      signal: this.#stop.signal,
      progress,
    });
    this.#health = health;
    await health.untilServing();
    await admin.buckets.create(narrowBucket, { readQuorum: 1, writeQuorum: config.replicas });
    await admin.buckets.create(copiesBucket);
    await admin.buckets.create(snapshotBucket);
    await admin.buckets.create(versionedBucket, { versioning: "enabled" });
    if (accidentNames.some((name) => config.faults.includes(name))) {
      this.#archive = new Archive(new Prng(config.seed));
      await this.#archive.create(admin);
      await this.#archive.work(admin);
    }
    const clientPool = new ClientPool({
      ...{ targets: targetsOf(bed, config), operationsPerSecond: config.operationsPerSecond, files: loadFiles },
      ...{ timeoutMs: operationTimeoutMs, random: this.#random, clock: this.#clock },
      samples: this.#samples,
      startChild: (task, onMessage) => machine.startClient(task, onMessage),
      onFailure: (message) => this.#addNote(message),
      onFull: () => {
        this.#addNote(
          "the run ends early, because its history has reached the largest size that can be checked; lower --ops-rate",
        );
        this.#stop.abort();
      },
    });
    this.#clientPool = clientPool;
    clientPool.history.add(await writeColdFiles({ client: admin, files: coldFiles, clock: this.#clock }));
    this.#startedAt = this.#clock.nowMs();
    clientPool.start();
    const { operationsPerSecond, seed } = config;
    this.#versionLoad = new VersionLoad({ client: admin, operationsPerSecond, seed, clock: this.#clock });
    const onViolation = (what: string) => this.#addViolation("snapshot", what, undefined);
    this.#snapshotLoad = new SnapshotLoad({ client: admin, operationsPerSecond, clock: this.#clock, onViolation });
    const { endpoints, login } = bed;
    const changeEveryMs = config.leaderKills > 0 ? busyControlMs : calmControlMs;
    // The control load checks that the SuperNodes never go back, which is just what `restore` makes them do.
    if (superNodes > 1 && !config.faults.includes("restore"))
      this.#control = new ControlLoad({ admin, endpoints, login, changeEveryMs, clock: this.#clock });
    const apis = gateways > 0 ? (["sdk", "s3"] as const) : (["sdk"] as const);
    const isServed = (api: Target["api"]) => Object.keys(this.#samples.answered(api)).length > 0;
    await health.until("clients are served", async () => apis.every(isServed));
    const onFalseClaim = (what: string): void => {
      this.#addNote(what);
      this.#addViolation("false-claim", what, undefined);
    };
    this.#claimProbes = new ClaimProbes({ bed, admin, bucket, clock: this.#clock, onFalseClaim });
  }

  /** Injects faults until time is up, and resolves when their causes are gone. */
  async injectFaults(): Promise<void> {
    const { config, faultNames, machine, printLine } = this.#options;
    const { bed, admin, health, clientPool } = this.#startedComponents();
    const random = new RandomChoices(this.#random);
    const timeScale = config.minutes < fullScaleMinutes ? shortRunTimeScale : 1;
    const kinds = kindsOf(faultNames);
    const driver = new Driver({
      kinds,
      clock: this.#clock,
      signal: this.#stop.signal,
      progress: this.progress,
      tools: {
        ...{
          bed,
          clientPool,
          admin,
          bucket,
          health,
          random,
          timeScale,
          clients: config.clients + config.gateways,
          clock: this.#clock,
          disks: machine.disks,
        },
        ...{ initialNodes: config.nodes, replicas: config.replicas },
        control: this.#control,
        archive: this.#archive,
        leaderKills: config.leaderKills,
      },
      untilServing: () => health.untilServing(),
      onInjected: ({ what }) => printLine(`${this.#elapsed()}  ${what}`),
      onRecord: (record) => this.#onRecord(record),
    });
    this.#driver = driver;
    await driver.run(config.minutes * 60_000);
  }

  /** Stops the load, waits for the cluster to heal, and audits its data. */
  async auditHealedCluster(): Promise<void> {
    const { config, printLine } = this.#options;
    const { bed, admin, health, clientPool } = this.#startedComponents();
    const { progress } = this;
    const stopSignal = this.#stop.signal;
    printLine(`${this.#elapsed()}  all faults are over; stopping the load`);
    await progress.waitUntil("the clients have ended", () =>
      Promise.all([
        stopSignal.aborted ? clientPool.killAll() : clientPool.stop(),
        this.#versionLoad?.stop(),
        this.#snapshotLoad?.stop(),
      ]),
    );
    this.#endedAt = this.#clock.nowMs();
    await progress.waitUntil("the bucket changes have ended", async () => this.#control?.stop());
    if (stopSignal.aborted) return;
    await this.#recordFailureAs("not-recovered", async () => this.#control?.ledger.verify(admin));
    for (const what of new Set(this.#control?.ledger.violations)) this.#addViolation("lost", what, undefined);
    const addresses = () => bed.dataNodes.map((party) => bed.node(party).address);
    await this.#recordFailureAs("not-recovered", () =>
      health.until("all DataNodes are up", () => health.allUp(addresses())),
    );
    await this.#recordFailureAs("not-recovered", () =>
      health.until("all files are on all replicas", () => health.inSync()),
    );
    await this.#recordFailureAs("not-recovered", async () => this.#claimProbes?.untilGatewaysServe(health));
    await progress.waitUntil("the probes have ended", async () => this.#claimProbes?.stop());
    if (stopSignal.aborted) return;
    printLine(`${this.#elapsed()}  healed; reading everything`);
    this.#healedAt = this.#clock.nowMs();
    const files = [...loadFiles.small, ...loadFiles.big, ...coldFiles];
    const { reads, unreadable } = await progress.waitUntil("all files are read", () =>
      readAll({ client: admin, files, clock: this.#clock }),
    );
    clientPool.history.add(reads);
    for (const { file, why } of unreadable) this.#addViolation("lost", why, file);
    await this.#recordFailureAs("lost", async () => this.#archive?.audit(admin));
    const scrub = () => this.#recordFailureAs("not-recovered", () => health.scrubAndRepair());
    // Nothing else can see flipped bits. Without them, the scrub comes last, so that it cannot help the cluster to heal.
    const hasFlippedBits = this.#records.some(({ name }) => name === "bit-flip");
    if (hasFlippedBits) await scrub();
    await this.#recordFailureAs("not-recovered", async () => {
      this.#copies = await compareReplicas({ client: admin, health });
    });
    await this.#auditVersions();
    await this.#recordFailureAs("lost", () =>
      progress.waitUntil("all snapshots are read", async () => this.#snapshotLoad?.audit()),
    );
    if (config.minutes >= leakCheckMinutesMin && !stopSignal.aborted) {
      const versionChunks = (this.#versions?.chunks ?? 0) * config.replicas;
      await this.#recordFailureAs("leaked", () =>
        untilNoOrphanedChunks({ client: admin, health, versionChunks, timeoutMs: chunksTimeoutMs }),
      );
      // Audit again, to show that the remaining chunks are the right ones.
      await this.#auditVersions();
    }
    if (!hasFlippedBits && !stopSignal.aborted) await scrub();
    this.#finalChecksRan = !stopSignal.aborted;
  }

  result(): RunResult {
    const { config, version, command, skipped, printLine, machine } = this.#options;
    const { clientPool } = this.#startedComponents();
    printLine(`${this.#elapsed()}  checking ${clientPool.history.size} operations`);
    const history = clientPool.history.operations;
    const verification = this.#verify(history);
    const violations = [
      ...this.#violations,
      ...findViolations(history, this.#healedAt),
      ...(this.#versionLoad?.violations ?? []),
    ];
    if (!verification.linearizable && violations.length === 0) {
      violations.push({ kind: "not-linearizable", file: undefined, what: "see the timeline", atMs: undefined });
    }
    const wholeRun = { fromMs: this.#startedAt, toMs: this.#endedAt };
    const relativeToStart = (record: FaultRecord): FaultRecord => ({
      ...record,
      injectedAt: record.injectedAt - this.#startedAt,
      healedAt: record.healedAt === undefined ? undefined : record.healedAt - this.#startedAt,
      servedAt: record.servedAt === undefined ? undefined : record.servedAt - this.#startedAt,
      syncedAt: record.syncedAt === undefined ? undefined : record.syncedAt - this.#startedAt,
    });
    const report: NemesisReport = {
      ...{ version, command, config, skipped, violations, verification },
      startedAt: machine.isoTime(this.#clock.wallMs() - (this.#clock.nowMs() - this.#startedAt)),
      complete: this.#finalChecksRan,
      elapsedMs: this.#endedAt - this.#startedAt,
      rows: rowsOf({ records: this.#records, violations, samples: this.#samples, wholeRun }),
      records: this.#records.map(relativeToStart),
      notes: this.#notes,
      answered: this.#samples.all.filter(({ failure }) => !failure).length,
      answeredByS3: this.#samples.answered("s3"),
      copies: this.#copies,
      versions: this.#versions,
      snapshots: this.#snapshotLoad?.report,
      failures: Object.fromEntries(this.#samples.failures),
      control: this.#control?.report,
      evidence: undefined,
    };
    return { report, plots: this.#samples.plots(this.#startedAt, this.#endedAt) };
  }

  async close(keepData: boolean): Promise<void> {
    this.#stop.abort();
    await this.#clientPool?.killAll();
    await Promise.all([
      this.#control?.stop(),
      this.#versionLoad?.stop(),
      this.#snapshotLoad?.stop(),
      this.#claimProbes?.stop(),
    ]);
    await this.#admin?.close();
    await this.#bed?.close({ keepData });
    this.progress.close();
  }

  #onTimeout(): void {
    const missing = this.#driver?.kindsNotInjected ?? [];
    const faults = missing.length > 0 ? `; faults not injected yet: ${missing.join(", ")}` : "";
    this.progress.giveUp(`--timeout-minutes ${this.#options.config.timeoutMinutes} has passed${faults}`);
  }

  #auditVersions(): Promise<void> {
    return this.#recordFailureAs("lost", async () => {
      this.#versions = await this.progress.waitUntil("all versions are read", async () => this.#versionLoad?.audit());
    });
  }

  #verify(history: readonly Operation[]): Verification {
    const startedAt = this.#clock.nowMs();
    const verdict = checkLinearizable(history);
    return {
      linearizable: verdict.ok,
      operations: history.length,
      unknown: history.filter(({ kind, outcome }) => kind !== "read" && outcome.kind === "unknown").length,
      files: new Set(history.map(({ file }) => file)).size,
      tookMs: this.#clock.nowMs() - startedAt,
      timeline: verdict.ok ? undefined : `${verdict.file}:\n${formatTimeline(verdict.minimal)}`,
    };
  }

  #onRecord(record: FaultRecord): void {
    this.#records.push(record);
    const { trouble, what, alone } = record;
    if (trouble === undefined) return;
    this.#options.printLine(`${this.#elapsed()}  NOT AS PLANNED: ${what}: ${trouble}`);
    // If other faults overlapped with this one, the final checks decide whether the cluster recovers.
    if (alone) this.#addViolation("not-recovered", `${what}: ${trouble}`, undefined);
  }

  #onExit(party: Parameters<typeof partyName>[0], exitDescription: string): void {
    const text = `${partyName(party)} exited on its own: ${exitDescription}`;
    this.#addNote(text);
    if (!this.#driver?.expectsExitOf(party)) this.#addViolation("crashed", text, undefined);
  }

  #addNote(text: string): void {
    this.#options.printLine(`${this.#elapsed()}  ${text}`);
    this.#notes.push({ atMs: this.#clock.nowMs() - this.#startedAt, text });
  }

  #addViolation(kind: Violation["kind"], what: string, file: string | undefined): void {
    this.#violations.push({ kind, file, what, atMs: this.#clock.nowMs() });
  }

  async #recordFailureAs(kind: Violation["kind"], action: () => Promise<void>): Promise<void> {
    try {
      await action();
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      if (code !== "cancelled") this.#addViolation(kind, message, undefined);
    }
  }

  #elapsed(): string {
    const seconds = this.#startedAt === 0 ? 0 : (this.#clock.nowMs() - this.#startedAt) / 1_000;
    return `${seconds.toFixed(1).padStart(7)} s`;
  }

  #startedComponents() {
    const [bed, admin, health, clientPool] = [this.#bed, this.#admin, this.#health, this.#clientPool];
    if (bed && admin && health && clientPool) return { bed, admin, health, clientPool };
    throw new QuorumError({ code: "internal", message: "the run has not started" });
  }
}
