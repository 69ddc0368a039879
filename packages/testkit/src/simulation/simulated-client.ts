import type { Condition, Intent, MutationOutcome, ReadingOutcome, Value } from "@quorumfs/core";
import type {
  DeleteOperation,
  MutationOutcome as SeenMutation,
  Operation,
  OperationCondition,
  ReadOutcome as SeenRead,
} from "@quorumfs/workload-generator";
import type { Coverage } from "./coverage.js";
import type { EventQueue } from "./event-queue.js";
import { bytesOf, formatId } from "./format.js";
import type { Network } from "./network.js";
import type { PlannedClient, PlannedOperation } from "./plan.js";
import type { SimulatedCoordinator, Trace } from "./simulated-coordinator.js";
import { Violation } from "./violation.js";

export interface SimulatedClientOptions {
  readonly name: string;
  /** The client's index in the network. */
  readonly index: number;
  readonly coordinators: readonly SimulatedCoordinator[];
  readonly network: Network;
  readonly queue: EventQueue;
  readonly coverage: Coverage;
  readonly trace: Trace | undefined;
  readonly record: (operation: Operation) => void;
  /** Whether a request may still arrive after this client has given up on it. */
  readonly deliversAbandoned: boolean;
}

const file = "file";

/** How an attempt ended, as the client sees it. */
type Answer<Outcome> =
  | { readonly kind: "answered"; readonly outcome: Outcome }
  /** The request was never sent, so it had no effect. */
  | { readonly kind: "unsent" }
  /** The effect is unknown. */
  | { readonly kind: "lost" };

/**
 * A client that retries like the SDK: same request id, another coordinator, and a flag if an earlier attempt may have
 * run.
 */
export class SimulatedClient {
  readonly #options: SimulatedClientOptions;
  /** The last state of the file that the client saw, which may be stale. */
  #lastSeen: { readonly version: number; readonly etag: Uint8Array } | undefined;
  #highestVersion = 0;
  #mutationCount = 0;
  isDone = false;

  constructor(options: SimulatedClientOptions) {
    this.#options = options;
  }

  run(plan: PlannedClient): void {
    this.isDone = false;
    this.#runFrom(plan.operations, 0);
  }

  #runFrom(operations: readonly PlannedOperation[], index: number): void {
    const operation = operations[index];
    if (!operation) {
      this.isDone = true;
      return;
    }
    this.#options.queue.after(operation.restMs, () => {
      const onDone = () => this.#runFrom(operations, index + 1);
      if (operation.kind === "read" || operation.kind === "stat") this.#read(operation, onDone);
      else this.#mutate(operation, onDone);
    });
  }

  #read(plan: PlannedOperation, onDone: () => void): void {
    const { queue, record, name } = this.#options;
    const startedAt = queue.nowMs;
    const withContent = plan.kind === "read";
    this.#trace(() => `${name} starts ${plan.kind}`);
    const end = (outcome: SeenRead) => {
      this.#countOutcome(plan, outcome.kind);
      record({ kind: "read", file, client: name, startedAt, endedAt: queue.nowMs, outcome });
      onDone();
    };
    const attempt = (attemptIndex: number): void => {
      const coordinator = plan.coordinators[attemptIndex];
      if (coordinator === undefined) {
        end({ kind: "failed" });
        return;
      }
      this.#sendAttempt<ReadingOutcome>({
        coordinator,
        timeoutMs: plan.timeoutMs,
        deadlineMs: plan.deadlineMs,
        call: (target, deadlineMs, reply, onDisconnect) =>
          target.read({ withContent, deadlineMs }, reply, onDisconnect),
        done: (answer) => {
          const outcome = answer.kind === "answered" ? answer.outcome : undefined;
          if (outcome?.kind === "not_found") end({ kind: "absent" });
          else if (outcome?.kind === "found") {
            if (withContent) checkContent(outcome.value);
            this.#remember(outcome.value);
            end({ kind: "found", value: formatId(outcome.value.etag), version: outcome.value.version.counter });
          } else attempt(attemptIndex + 1);
        },
      });
    };
    attempt(0);
  }

  #mutate(plan: PlannedOperation, onDone: () => void): void {
    const { queue, record, name, coverage } = this.#options;
    const startedAt = queue.nowMs;
    const id = `${name}.${this.#mutationCount}`;
    this.#mutationCount += 1;
    const { condition, recordedCondition } = this.#condition(plan);
    const floor = plan.sendsFloorOf === undefined ? 0 : (this.#options.coordinators[plan.sendsFloorOf]?.floor ?? 0);
    // Every attempt creates a version above `seenVersion`. To find out whether another attempt has taken effect, a
    // coordinator therefore needs only the marks of later versions. The partition's floor is such a lower bound too.
    let seenVersion = Math.max(floor, plan.sendsSeenVersion ? this.#highestVersion : 0);
    let mayHaveRun = false;
    this.#trace(() => `${id} starts ${plan.kind} if ${condition.kind}`);

    const end = (outcome: SeenMutation) => {
      this.#countOutcome(plan, outcome.kind);
      this.#trace(() => `${id} ends ${outcome.kind}`);
      record(
        recordOf({ plan, id, client: name, startedAt, endedAt: queue.nowMs, condition: recordedCondition, outcome }),
      );
      onDone();
    };
    const attempt = (attemptIndex: number): void => {
      const coordinator = plan.coordinators[attemptIndex];
      if (coordinator === undefined) {
        end(mayHaveRun ? { kind: "unknown" } : { kind: "failed" });
        return;
      }
      if (attemptIndex > 0)
        coverage.count(mayHaveRun ? "retry that may have run" : "retry after an attempt that had no effect");
      const retry = { requestId: bytesOf(id), mayHaveRun, mayBeRepeated: true, seenVersion };
      const request = { intent: intentOf(plan, id), condition, ...retry };
      this.#sendAttempt<MutationOutcome>({
        coordinator,
        timeoutMs: plan.timeoutMs,
        deadlineMs: plan.deadlineMs,
        call: (target, deadlineMs, reply, onDisconnect) =>
          target.mutate({ ...request, deadlineMs }, reply, onDisconnect),
        done: (answer) => {
          if (answer.kind === "lost") mayHaveRun = true;
          const outcome = answer.kind === "answered" ? answer.outcome : undefined;
          switch (outcome?.kind) {
            case "applied":
              this.#remember(outcome.value);
              end({ kind: "done", version: outcome.version });
              return;
            case "condition_failed": {
              const current = outcome.current?.kind === "live" ? outcome.current : undefined;
              if (current) this.#remember(current);
              // `before`: an earlier attempt failed the condition, perhaps on another version than `current`.
              if (outcome.before) end({ kind: "condition_failed" });
              else end({ kind: "condition_failed", currentVersion: current?.version.counter ?? 0 });
              return;
            }
            case "unknown":
              mayHaveRun = true;
              break;
            case "stale_layout":
            case "outdated":
              mayHaveRun ||= outcome.mayHaveRun;
              break;
            case "unproven":
              // The marks no longer reach back to `seenVersion`, so the coordinator could not rule out another attempt,
              // and changed nothing. If the client knows that none has run, it retries with a newer bound.
              if (mayHaveRun) break;
              coverage.count("attempt repeated with a newer seen version");
              seenVersion = outcome.version;
              attempt(attemptIndex);
              return;
            case undefined:
            case "contended":
            case "quorum_unavailable":
              break;
          }
          attempt(attemptIndex + 1);
        },
      });
    };
    attempt(0);
  }

  /** One attempt, which ends when the answer arrives, the connection breaks or the client times out. */
  #sendAttempt<Outcome>(options: {
    readonly coordinator: number;
    /** How long the client waits for the answer. */
    readonly timeoutMs: number;
    /** How long the coordinator may work, from the request's arrival. It may go on after the client has given up. */
    readonly deadlineMs: number;
    readonly call: (
      target: SimulatedCoordinator,
      deadlineAtMs: number,
      reply: (outcome: Outcome) => void,
      onDisconnect: () => void,
    ) => void;
    readonly done: (answer: Answer<Outcome>) => void;
  }): void {
    const { network, queue, coordinators, index, deliversAbandoned } = this.#options;
    const target = coordinators[options.coordinator];
    let isFinished = false;
    const finish = (answer: Answer<Outcome>) => {
      if (isFinished) return;
      isFinished = true;
      options.done(answer);
    };
    if (!target?.isUp) {
      queue.after(1, () => finish({ kind: "unsent" }));
      return;
    }
    const onLost = () => finish({ kind: "lost" });
    const { index: to } = target;
    let hasArrived = false;
    network.send({
      from: index,
      to,
      onLost,
      deliver: () => {
        // A connection delivers a request at most once.
        if (hasArrived || (isFinished && !deliversAbandoned)) return;
        hasArrived = true;
        const reply = (outcome: Outcome) => {
          network.send({ from: to, to: index, onLost, deliver: () => finish({ kind: "answered", outcome }) });
        };
        options.call(target, queue.nowMs + options.deadlineMs, reply, () => queue.after(1, onLost));
      },
    });
    queue.after(options.timeoutMs * 1.05, onLost);
  }

  #condition(plan: PlannedOperation): { condition: Condition; recordedCondition: OperationCondition | undefined } {
    switch (plan.condition) {
      case "none":
        return { condition: { kind: plan.kind === "delete" ? "exists" : "none" }, recordedCondition: undefined };
      case "absent":
        return { condition: { kind: "absent" }, recordedCondition: { kind: "absent" } };
      case "version": {
        const counter = this.#lastSeen?.version ?? 1;
        return { condition: { kind: "version", counter }, recordedCondition: { kind: "version", version: counter } };
      }
      case "etag": {
        const etag = this.#lastSeen?.etag ?? bytesOf("?");
        return { condition: { kind: "etag", etag }, recordedCondition: { kind: "value", value: formatId(etag) } };
      }
    }
  }

  #remember(value: Value): void {
    if (value.kind === "live") this.#lastSeen = { version: value.version.counter, etag: value.etag };
    this.#highestVersion = Math.max(this.#highestVersion, value.version.counter);
  }

  #countOutcome(plan: PlannedOperation, outcome: string): void {
    const condition = plan.condition === "none" ? "" : ` if ${plan.condition}`;
    this.#options.coverage.count(`${plan.kind}${condition}: ${outcome.replaceAll("_", " ")}`);
  }

  #trace(line: () => string): void {
    this.#options.trace?.(line);
  }
}

/** A simulated file's content and its etag are both the name of the mutation that wrote it. */
function intentOf(plan: PlannedOperation, id: string): Exclude<Intent, { kind: "identity" }> {
  if (plan.kind === "delete") return { kind: "delete" };
  const bytes = bytesOf(id);
  return { kind: "put", size: bytes.length, etag: bytes, content: { kind: "inline", bytes }, attributes: noAttributes };
}

const noAttributes: ReadonlyMap<string, string> = new Map();

function checkContent({ content, etag, version }: Value): void {
  if (content.kind === "inline" && formatId(content.bytes) === formatId(etag)) return;
  throw new Violation(`a read of version ${version.counter} came back with ${content.kind} content`);
}

function recordOf(options: {
  readonly plan: PlannedOperation;
  readonly id: string;
  readonly client: string;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly condition: OperationCondition | undefined;
  readonly outcome: SeenMutation;
}): Operation {
  const { plan, id, client, startedAt, endedAt, condition, outcome } = options;
  const common = { file, client, startedAt, endedAt, outcome };
  if (plan.kind === "put") return { ...common, kind: "write", value: id, ...(condition && { condition }) };
  return { ...common, kind: "delete", ...(isForDelete(condition) && { condition }) };
}

function isForDelete(
  condition: OperationCondition | undefined,
): condition is NonNullable<DeleteOperation["condition"]> {
  return condition !== undefined && condition.kind !== "absent";
}
