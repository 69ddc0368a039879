import { AssertionError, nodeId } from "@quorumfs/core";
import { type Operation, checkLinearizable, formatTimeline } from "@quorumfs/workload-generator";
import { Coverage } from "./coverage.js";
import { EventQueue } from "./event-queue.js";
import { Network } from "./network.js";
import type { HistoryPlan, PlannedFault, PlannedOperation } from "./plan.js";
import { SimulatedClient } from "./simulated-client.js";
import { type ClusterRules, SimulatedCluster } from "./simulated-cluster.js";
import type { Trace } from "./simulated-coordinator.js";
import type { Damage } from "./simulated-replica.js";
import { Violation } from "./violation.js";

export interface SimulationOptions extends ClusterRules {
  /** Records every message in the trace. */
  readonly traced?: boolean;
}

export interface HistoryResult {
  /** The violation that was found, if any. */
  readonly violation: string | undefined;
  readonly operations: readonly Operation[];
  readonly coverage: Coverage;
  /** Empty unless `traced` is set. */
  readonly trace: readonly string[];
}

/** Runs a plan to its end and checks the result. The same plan always gives the same result. */
export function runHistory(plan: HistoryPlan, options: SimulationOptions = {}): HistoryResult {
  const simulation = new Simulation(plan, options);
  let violation: string | undefined;
  try {
    simulation.run();
    violation = linearizabilityViolation(simulation.operations);
  } catch (error) {
    if (!(error instanceof Violation) && !(error instanceof Error && error.name === AssertionError.name)) throw error;
    violation = error.message;
  }
  return { violation, operations: simulation.operations, coverage: simulation.coverage, trace: simulation.trace };
}

function linearizabilityViolation(operations: readonly Operation[]): string | undefined {
  const verdict = checkLinearizable(operations);
  return verdict.ok ? undefined : `not linearizable:\n${formatTimeline(verdict.minimal)}`;
}

// A limit on the clients' run time. The longest plan takes far less, because operations time out.
const clientsTimeoutMs = 60_000;
// Longer than any operation deadline or message delay, both of which plans keep below 1 s.
const settlingMs = 3_000;
const firstClientIndex = 40;
// The deadline of a repair round. Without faults, a round takes a fraction of this.
const repairTimeoutMs = 100;

class Simulation {
  readonly operations: Operation[] = [];
  readonly coverage = new Coverage();
  readonly trace: string[] = [];
  readonly #plan: HistoryPlan;
  readonly #options: SimulationOptions;
  readonly #queue = new EventQueue();
  readonly #network: Network;
  readonly #cluster: SimulatedCluster;
  #healed = false;

  constructor(plan: HistoryPlan, options: SimulationOptions) {
    this.#plan = plan;
    this.#options = options;
    this.#network = new Network(plan, this.#queue, this.coverage);
    this.#cluster = new SimulatedCluster({
      plan,
      rules: options,
      queue: this.#queue,
      network: this.#network,
      coverage: this.coverage,
      trace: this.#trace,
    });
  }

  get #trace(): Trace | undefined {
    if (!this.#options.traced) return undefined;
    return (line) => this.trace.push(`${this.#queue.nowMs.toFixed(2).padStart(8)} ${line()}`);
  }

  run(): void {
    const clients = this.#plan.clients.map((_, index) => this.#createClient(`c${index + 1}`, firstClientIndex + index));
    for (const [index, client] of clients.entries()) client.run(this.#plan.clients[index] ?? { operations: [] });
    for (const fault of this.#plan.faults) this.#queue.after(fault.atMs, () => this.#inject(fault));
    const allClientsDone = () => clients.every((client) => client.isDone);
    this.#runUntil(allClientsDone, "the clients gave up or were served", clientsTimeoutMs);
    this.#heal();
    this.#runFor(settlingMs);
    if (!this.#cluster.isIdle) throw new Violation("an operation never ended");
    if (this.#cluster.superNode.isMoving) throw new Violation("a move never ended");
    const holders = this.#cluster.replicas.filter((replica) => replica.holdsFile);
    if (!holders.every((replica) => replica.damage === undefined)) throw new Violation("a record stayed damaged");
    this.#checkAvailability();
  }

  #createClient(name: string, index: number): SimulatedClient {
    return new SimulatedClient({
      name,
      index,
      coordinators: this.#cluster.coordinators,
      network: this.#network,
      queue: this.#queue,
      coverage: this.coverage,
      trace: this.#trace,
      record: (operation) => this.operations.push(operation),
      deliversAbandoned: this.#plan.deliversAbandoned ?? false,
    });
  }

  #inject(fault: PlannedFault): void {
    if (this.#healed) return;
    this.#trace?.(() => `FAULT ${JSON.stringify(fault)}`);
    switch (fault.kind) {
      case "replica_crash":
        if (!this.#cluster.crashReplica(fault.node)) return;
        this.coverage.count("replica crash");
        this.#queue.after(fault.forMs, () => this.#cluster.restartReplica(fault.node));
        break;
      case "coordinator_crash":
        if (!this.#cluster.crashCoordinator(fault.node)) return;
        this.coverage.count("coordinator crash");
        this.#queue.after(fault.forMs, () => this.#cluster.restartCoordinator(fault.node));
        break;
      case "coordinator_pause":
        this.coverage.count("coordinator pause");
        this.#cluster.coordinators[fault.node]?.pause();
        this.#queue.after(fault.forMs, () => this.#cluster.coordinators[fault.node]?.resume());
        break;
      case "partition":
        this.#network.cut(fault.a, fault.b, fault.forMs);
        break;
      case "corruption":
        this.#corrupt(fault);
        break;
      case "foreign_floor":
        this.#raiseFloor(fault.node, fault.above);
        break;
      case "collection":
        this.#cluster.coordinators[fault.node]?.collect(this.#queue.nowMs + 100);
        break;
      case "move":
        this.#cluster.superNode.move(fault.to.map((index) => nodeId(index + 1)));
        break;
      case "loss":
        if (this.#canLose(fault.node)) this.#cluster.lose(fault.node);
        break;
      case "half_round":
        this.#halfRound(fault);
        break;
      case "super_node_crash":
        this.#cluster.superNode.crash(fault.forMs);
        break;
      case "catch_up":
        this.#cluster.catchUp(fault.node, fault.other);
        break;
    }
  }

  #halfRound({ node, to, above }: Extract<PlannedFault, { kind: "half_round" }>): void {
    const coordinator = this.#cluster.coordinators[node];
    if (!coordinator?.isUp) return;
    this.coverage.count("round abandoned halfway");
    const counterHint = Math.max(...this.#cluster.replicas.map(({ promisedCounter }) => promisedCounter)) + above;
    coordinator.halfRound({ to: nodeId(to + 1), counterHint, deadlineMs: this.#queue.nowMs + repairTimeoutMs });
  }

  #corrupt({ node, damage, forMs }: Extract<PlannedFault, { kind: "corruption" }>): void {
    const replica = this.#cluster.replicas[node];
    if (!replica?.holdsFile || !this.#canTolerate(damage) || !replica.corrupt(damage)) return;
    this.coverage.count(`corrupt ${damage}`);
    this.#queue.after(forMs, () => this.#repair(node, forMs));
  }

  /**
   * Allows only repairable damage: the intact records must still form a promise quorum, and one copy of a chosen value
   * must remain. A value that is not chosen may have only two copies, so content is damaged on at most one node.
   */
  #canTolerate(damage: Damage): boolean {
    const { replicas, read, write } = this.#plan.quorum;
    if (this.#cluster.hasLost) return false;
    const damages = this.#damages;
    if (damages.length + 1 >= write) return false;
    if (damage === "content" || damages.includes("content")) return damages.length === 0;
    return damages.length < replicas - Math.max(read, Math.floor(replicas / 2) + 1);
  }

  get #damages(): readonly Damage[] {
    return this.#cluster.replicas.flatMap((replica) => (replica.holdsFile ? (replica.damage ?? []) : []));
  }

  /** At most one node may be lost, and only if the others still form a quorum. */
  #canLose(node: number): boolean {
    const { replicas, read } = this.#plan.quorum;
    if (this.#cluster.hasLost || this.#damages.length > 0 || node >= this.#plan.nodes) return false;
    return this.#plan.nodes > replicas && replicas > Math.max(read, Math.floor(replicas / 2) + 1);
  }

  /** Keeps trying to repair a node's damaged record until it is intact. */
  #repair(node: number, retryAfterMs: number): void {
    const replica = this.#cluster.replicas[node];
    const coordinator = this.#cluster.coordinators[node];
    if (!replica || !coordinator || replica.damage === undefined) return;
    let isRetryScheduled = false;
    const scheduleRetry = () => {
      if (isRetryScheduled) return;
      isRetryScheduled = true;
      this.#queue.after(retryAfterMs + 1, () => this.#repair(node, retryAfterMs));
    };
    // A round never completes if its coordinator crashes.
    this.#queue.after(3 * repairTimeoutMs, scheduleRetry);
    if (!coordinator.isUp || !replica.isUp || !replica.holdsFile) return;
    const round = () => ({ what: "repair", deadlineMs: this.#queue.nowMs + repairTimeoutMs, orTombstone: true });
    // If an identity round cannot bring damaged content back, a second one runs with the record treated as lost.
    coordinator.settle(round(), (outcome) => {
      if (outcome.kind === "applied" || !replica.abandon()) {
        scheduleRetry();
        return;
      }
      coordinator.settle(round(), () => {
        replica.undoAbandon();
        scheduleRetry();
      });
    });
  }

  #raiseFloor(node: number, above: number): void {
    const replica = this.#cluster.replicas[node];
    // Nothing is erased while the partition moves.
    if (!replica?.holdsFile || this.#cluster.isMoving(node)) return;
    this.coverage.count("floor raised by another file");
    const highestCounter = Math.max(...this.#cluster.replicas.map(({ promisedCounter }) => promisedCounter));
    replica.raiseFloor(highestCounter + above, "another file");
  }

  #heal(): void {
    this.#trace?.(() => "HEAL");
    this.#healed = true;
    this.#network.heal();
    this.#cluster.heal();
  }

  /** Checks that the healed cluster can read the file, write it, and read the new value. */
  #checkAvailability(): void {
    this.#runFinalOperation("read", 0, ["found", "absent"]);
    // The first write through a coordinator may fail because it uses a stale kept promise. The second must succeed.
    // The attempts go to the coordinators in turn, so there may be one more attempt than there are coordinators.
    let attempt = 0;
    while (this.#runFinalOperation("put", attempt, ["done", "unknown"]) === "unknown") attempt += 1;
    this.#runFinalOperation("read", attempt, ["found"]);
  }

  #runFinalOperation(kind: "read" | "put", attempt: number, allowedOutcomes: readonly string[]): string | undefined {
    const { coordinators } = this.#plan;
    let coordinatorIndex = (attempt + 1) % coordinators;
    while (this.#cluster.isLost(coordinatorIndex)) coordinatorIndex = (coordinatorIndex + 1) % coordinators;
    const client = this.#createClient(`final ${kind} ${attempt}`, firstClientIndex + 10 + attempt);
    client.run({ operations: [{ ...finalOperationDefaults, kind, coordinators: [coordinatorIndex] }] });
    this.#runUntil(() => client.isDone, `a ${kind} after healing has ended`, settlingMs);
    const outcome = this.operations.at(-1)?.outcome.kind;
    if (outcome !== undefined && allowedOutcomes.includes(outcome) && attempt <= coordinators) return outcome;
    throw new Violation(`a ${kind} after healing had the outcome ${outcome}`);
  }

  #runUntil(condition: () => boolean, description: string, withinMs: number): void {
    const untilMs = this.#queue.nowMs + withinMs;
    while (!condition()) if (!this.#queue.step(untilMs)) throw new Violation(`timed out waiting until ${description}`);
  }

  #runFor(forMs: number): void {
    const untilMs = this.#queue.nowMs + forMs;
    while (this.#queue.step(untilMs));
  }
}

const finalOperationDefaults: Omit<PlannedOperation, "kind" | "coordinators"> = {
  condition: "none",
  restMs: 0,
  timeoutMs: 2_000,
  deadlineMs: 2_000,
  sendsSeenVersion: true,
};
