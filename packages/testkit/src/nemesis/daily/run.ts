/**
 * A run on healthy servers with default settings: a timer that a test shortens hides what waits for it. It goes in
 * rounds, each of which has all operations in a new order. At the end, it deletes everything, and the space must return.
 */
import { pause, QuorumError } from "@quorumfs/core";
import { Prng } from "../../simulation/prng.js";
import type { Machine } from "../adapters/machine.js";
import { Cluster, patienceMs } from "./adapters/cluster.js";
import { failureText } from "./expect.js";
import { Bucket } from "./model.js";
import { createBucket, deleteBucket, switchEncryption, switchVersioning, tidyUp } from "./operations/buckets.js";
import { newKey } from "./operations/keys.js";
import { untilReady } from "./operations/machines.js";
import { checkAtRest, type Operation } from "./operations/operations.js";
import { replicate } from "./operations/sites.js";
import { traceRequests } from "./trace.js";
import { User } from "./user.js";

export interface DailyConfig {
  readonly servers: number;
  /** One more machine, which has a copy of each bucket. */
  readonly hasSecondSite: boolean;
  readonly seed: number;
  /** The first round is finished even if it takes longer. */
  readonly minutes: number;
  /** One round with fewer repetitions, and without pauses. */
  readonly isBrief: boolean;
  readonly operations: readonly Operation[];
  readonly operationsPerSecond: number;
}

export interface DailyReport {
  /** How often each step has passed. */
  readonly passed: Readonly<Record<string, number>>;
  readonly violation?: string;
  /** After a violation, the directory with the servers' logs and data. */
  readonly evidence?: string;
}

interface RunOptions {
  readonly config: DailyConfig;
  readonly machine: Machine;
  readonly printLine: (line: string) => void;
}

type Step = Pick<Operation, "name" | "run">;

/** Ends a step that hangs where no other deadline applies, as in a server's start. */
const stepMsMax = 5 * patienceMs;

/** @throws QuorumError `unavailable` if volumes cannot be mounted */
export async function runDaily({ config, machine, printLine }: RunOptions): Promise<DailyReport> {
  const { clock } = machine;
  const workspace = await machine.workspace();
  const why = await machine.whyNoVolumes("tmpfs", workspace.path);
  if (why !== undefined)
    throw new QuorumError({ code: "unavailable", message: `the run needs to mount volumes: ${why}` });
  const startedMs = clock.nowMs();
  const print = (line: string): void => printLine(`${machine.isoTime(clock.wallMs()).slice(11, -1)} ${line}`);
  const cluster = new Cluster("main", workspace.path, machine.watchdog);
  const backup = new Cluster("backup", workspace.path, machine.watchdog);
  const user = new User({ cluster, clock, isBrief: config.isBrief, note: (line) => print(`  ${line}`) });
  const random = new Prng(config.seed);
  const passed: Record<string, number> = {};
  let violation: string | undefined;

  function* steps(): Generator<Step> {
    yield { name: "set-up", run: () => setUp(user, cluster, config.servers) };
    if (config.hasSecondSite) yield { name: "add-site", run: () => addSite(user, backup) };
    yield* rounds(config, random, () => config.isBrief || clock.nowMs() - startedMs >= config.minutes * 60_000);
    yield { name: "rest", run: checkAtRest };
    yield { name: "delete-all", run: deleteAll };
  }

  print(`starting in ${workspace.path}`);
  for (const step of steps()) {
    print(step.name);
    user.random = random.fork();
    violation = await violationIn(step, user);
    if (violation !== undefined) break;
    passed[step.name] = (passed[step.name] ?? 0) + 1;
    if (!config.isBrief) await pause(clock, 1000 / config.operationsPerSecond);
  }
  for (const one of [cluster, backup]) await one.close(violation !== undefined);
  await workspace.close(violation !== undefined);
  return violation === undefined ? { passed } : { passed, violation, evidence: workspace.path };
}

function* rounds({ operations, isBrief }: DailyConfig, random: Prng, isOver: () => boolean): Generator<Operation> {
  for (let round = 1; round === 1 || !isOver(); round += 1) {
    const left = operations.flatMap((operation) =>
      Array.from({ length: isBrief ? Math.ceil(operation.times / 4) : operation.times }, () => operation),
    );
    while (left.length > 0 && (round === 1 || !isOver())) yield* left.splice(random.below(left.length), 1);
  }
}

async function violationIn({ name, run }: Step, user: User): Promise<string | undefined> {
  const ended = new AbortController();
  const failure = await Promise.race([
    run(user)
      .then(() => tidyUp(user))
      .then(() => undefined, failureText),
    pause(user.clock, stepMsMax, ended.signal).then(() => `it did not end within ${stepMsMax / 1000} s`),
  ]);
  ended.abort();
  return failure === undefined ? undefined : `${name}: ${failure}`;
}

async function setUp(user: User, cluster: Cluster, servers: number): Promise<void> {
  user.namedKeys = [newKey(user)];
  await cluster.start(servers, user.namedKeys);
  for (const server of cluster.servers) traceRequests(server, user.note);
  await untilReady(user);
  // A new cluster has this one.
  user.buckets.push(new Bucket("files"));
  for (const name of ["backups", "photos"]) await createBucket(user, name);
  await switchVersioning(user);
  await switchEncryption(user);
}

async function addSite(user: User, cluster: Cluster): Promise<void> {
  await cluster.start(1, user.namedKeys);
  user.otherSite = { cluster, namedKeys: user.namedKeys };
  for (const server of cluster.servers) {
    traceRequests(server, user.note);
    await untilReady(user, [server]);
    // Its own first bucket is in the way of the copy.
    await server.s3.deleteBucket({ Bucket: "files" });
  }
  for (const bucket of user.buckets) await replicate(user, bucket);
}

async function deleteAll(user: User): Promise<void> {
  while (user.buckets.length > 0) await deleteBucket(user, user.bucket());
  await checkAtRest(user);
}
