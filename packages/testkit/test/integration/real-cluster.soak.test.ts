import { describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { mix32, QuorumError } from "@quorumfs/core";
import {
  checkLinearizable,
  formatTimeline,
  type MutationOutcome,
  type Operation,
  type OperationCondition,
} from "@quorumfs/workload-generator";
import { type Cluster, startCluster } from "@quorumfs/test-support";

/**
 * Runs the real services over real gRPC while nodes die and messages are lost, and checks that each file's history is
 * linearizable. The simulator covers far more histories of the protocol; this test covers the code around it.
 */
const seed = Number(process.env["SEED"] ?? 1);
const durationMs = { min: 10_000, max: 90_000 };
const workers = 16;
const files = 6;

/** A seeded generator of integers below a bound. */
function seededIntegers(start: number): (bound: number) => number {
  let state = start >>> 0;
  return (bound) => {
    state = (state + 0x9e3779b9) >>> 0;
    return mix32(state) % bound;
  };
}

/** Above the inline limit, so that the value is a manifest and the bytes are in a chunk of their own. */
const largeBytes = 200_000;

/** Repeats the write's id throughout the content, so that a mix of two writes is detectable. */
function largeContent(value: string): string {
  const line = `${value}\n`;
  return line.repeat(Math.ceil(largeBytes / line.length));
}

/** The id of the write that produced a content, or a value that matches no write if the content is torn. */
function valueOf(content: Uint8Array): string {
  const text = new TextDecoder().decode(content);
  if (text.length < largeBytes) return text;
  const value = text.slice(0, text.indexOf("\n"));
  return text === largeContent(value) ? value : `torn, beginning with ${value}`;
}

/** Runs operations sequentially and records what it sees. */
class Worker {
  readonly history: Operation[] = [];
  readonly faults: string[] = [];
  readonly #client: QuorumFs;
  readonly #name: string;
  readonly #draw: (bound: number) => number;
  readonly #versions = new Map<string, number>();
  readonly #large: boolean;
  #writes = 0;

  /** @param options.large makes every second write a large one */
  constructor(options: { client: QuorumFs; name: string; seed: number; large: boolean }) {
    this.#client = options.client;
    this.#name = options.name;
    this.#large = options.large;
    this.#draw = seededIntegers(options.seed);
  }

  async runUntil(isOver: () => boolean): Promise<void> {
    while (!isOver()) await this.#step(`files/${this.#draw(files)}`);
  }

  #step(file: string): Promise<void> {
    const kind = this.#draw(10);
    if (kind < 4) return this.read(file);
    if (kind < 5) return this.#delete(file);
    return this.#write(file, this.#condition(file, kind));
  }

  #condition(file: string, kind: number): OperationCondition | undefined {
    if (kind === 8) return { kind: "absent" };
    const version = this.#versions.get(file);
    return kind === 9 && version !== undefined ? { kind: "version", version } : undefined;
  }

  async read(file: string, timeoutMs = 3_000): Promise<void> {
    const base = { kind: "read" as const, file, client: this.#name, startedAt: performance.now() };
    try {
      const { content, file: info } = await this.#client.get(file, { timeoutMs });
      this.#versions.set(file, info.version);
      const value = valueOf(content);
      this.#record({ ...base, endedAt: performance.now(), outcome: { kind: "found", value, version: info.version } });
    } catch (thrown) {
      const code = this.#codeOf(thrown);
      this.#record({
        ...base,
        endedAt: performance.now(),
        outcome: { kind: code === "not_found" ? "absent" : "failed" },
      });
    }
  }

  async #write(file: string, condition: OperationCondition | undefined): Promise<void> {
    this.#writes += 1;
    const value = `${this.#name}-${this.#writes}`;
    const options = {
      timeoutMs: 3_000,
      ...(condition?.kind === "absent" && { ifAbsent: true }),
      ...(condition?.kind === "version" && { ifVersion: condition.version }),
    };
    const startedAt = performance.now();
    const content = this.#large && this.#writes % 2 === 0 ? largeContent(value) : value;
    const outcome = await this.#mutate(async () => (await this.#client.put(file, content, options)).file.version);
    const operation = {
      kind: "write" as const,
      file,
      client: this.#name,
      startedAt,
      endedAt: performance.now(),
      value,
    };
    this.#record({ ...operation, outcome, ...(condition && { condition }) });
    if (outcome.kind === "done" && outcome.version !== undefined) this.#versions.set(file, outcome.version);
  }

  async #delete(file: string): Promise<void> {
    const startedAt = performance.now();
    const outcome = await this.#mutate(async () => (await this.#client.delete(file, { timeoutMs: 3_000 })).version);
    this.#record({ kind: "delete", file, client: this.#name, startedAt, endedAt: performance.now(), outcome });
  }

  async #mutate(mutation: () => Promise<number>): Promise<MutationOutcome> {
    try {
      return { kind: "done", version: await mutation() };
    } catch (thrown) {
      switch (this.#codeOf(thrown)) {
        case "precondition_failed": {
          const { currentVersion } = QuorumError.from(thrown).details;
          return { kind: "condition_failed", ...(currentVersion !== undefined && { currentVersion }) };
        }
        case "not_found":
          return { kind: "condition_failed", currentVersion: 0 };
        case "unknown_outcome":
          return { kind: "unknown" };
        case "unavailable":
        case "quorum_unavailable":
        case "resource_exhausted":
          return { kind: "failed" };
        default:
          throw thrown;
      }
    }
  }

  #codeOf(thrown: unknown): string {
    const { code, message } = QuorumError.from(thrown);
    // No fault in this test damages data, so these errors are bugs.
    if (code === "corrupt" || code === "internal") this.faults.push(`${code}: ${message}`);
    return code;
  }

  #record(operation: Operation): void {
    this.history.push(operation);
  }
}

/** Injects faults until the run is over. At most a minority of the nodes is down at once, but network faults are unlimited. */
async function injectFaults(cluster: Cluster, draw: (bound: number) => number, isOver: () => boolean): Promise<void> {
  const ids = cluster.nodes.map(({ id }) => id);
  const anyNode = () => ids[draw(ids.length)] ?? 1;
  while (!isOver()) {
    const node = anyNode();
    const others = ids.filter((id) => id !== node);
    switch (draw(9)) {
      case 0:
        cluster.partition([node], others);
        break;
      case 1:
        cluster.partition([node], others, { oneWay: true });
        break;
      case 2:
        cluster.partition(others, [node], { oneWay: true });
        break;
      case 3:
        cluster.partition(["client"], [node]);
        break;
      case 4:
        cluster.dropMessages({ fraction: 0.05 });
        break;
      case 5:
        cluster.delayMessages({ from: node, delayMs: 5, jitterMs: 30 });
        break;
      case 6:
        await cluster.kill("supernode");
        break;
      default: {
        const stoppedNodes = cluster.nodes.filter(({ running }) => !running);
        if (stoppedNodes.length < Math.ceil(ids.length / 2) - 1) await cluster.kill(node);
        break;
      }
    }
    await new Promise((resolve) => setTimeout(resolve, 100 + draw(900)));
    if (draw(2) === 0) cluster.heal();
    if (draw(2) === 0) await restartAll(cluster);
  }
  cluster.heal();
  await restartAll(cluster);
}

async function restartAll(cluster: Cluster): Promise<void> {
  await cluster.restart("supernode");
  const stoppedNodes = cluster.nodes.filter(({ running }) => !running);
  await Promise.all(stoppedNodes.map(({ id }) => cluster.restart(id)));
}

/** Waits until only the chunks of current files remain, on all their replicas. */
async function expectSwept(cluster: Cluster): Promise<void> {
  const client = await cluster.client();
  await cluster.waitUntil(
    "orphaned chunks are deleted and all referenced chunks are present",
    async () => {
      let neededChunks = 0;
      for await (const entry of client.list("files"))
        if (entry.kind === "file" && entry.size >= largeBytes) neededChunks += 3;
      const loads = (await client.nodes()).map(({ load }) => load);
      const heldChunks = loads.reduce((sum, load) => sum + (load?.chunks ?? 0), 0);
      return (
        heldChunks === neededChunks && loads.every((load) => load?.uploadingBytes === 0 && load.reclaimableBytes === 0)
      );
    },
    90_000,
  );
}

describe("real cluster", () => {
  test.each([
    { nodes: 3, replicas: 3, large: false },
    { nodes: 5, replicas: 3, large: false },
    { nodes: 4, replicas: 3, large: true },
  ])(
    `$nodes DataNodes, N=$replicas, large contents: $large: stays linearizable under faults (seed ${seed})`,
    async ({ nodes, replicas, large }) => {
      // Overwritten chunks are deleted almost at once, so that readers run into missing chunks.
      const dataNode = { uploadLeaseMs: 12_000, retireAfterMs: 500 };
      await using cluster = await startCluster({ nodes, replicas, seed, dataNode });
      const clients = await Promise.all(Array.from({ length: 4 }, () => cluster.client()));
      const running = Array.from({ length: workers }, (_, index) => {
        const client = clients[index % clients.length];
        if (!client) throw new Error("the test has no clients");
        return new Worker({ client, name: `w${index}`, seed: seed + index, large });
      });
      const completedMin = large ? 20 : 100;
      const completed = () =>
        running
          .flatMap((worker) => worker.history)
          .filter(({ outcome }) => ["done", "found", "absent"].includes(outcome.kind)).length;
      // A busy machine needs longer for a history that is worth checking.
      const startMs = performance.now();
      const isOver = () => {
        const ms = performance.now() - startMs;
        return ms >= durationMs.max || (ms >= durationMs.min && completed() > completedMin);
      };
      await Promise.all([
        ...running.map((worker) => worker.runUntil(isOver)),
        injectFaults(cluster, seededIntegers(seed), isOver),
      ]);

      await cluster.ready();
      const finalReader = running[0];
      for (let index = 0; index < files; index += 1) await finalReader?.read(`files/${index}`, 20_000);
      const history = running.flatMap((worker) => worker.history);
      const verdict = checkLinearizable(history);
      console.log(`${nodes} DataNodes: ${completed()} of ${history.length} operations done`);
      if (!verdict.ok) throw new Error(`seed ${seed}, ${verdict.file}:\n${formatTimeline(verdict.minimal)}`);
      expect(completed()).toBeGreaterThan(completedMin);
      // A healthy cluster can read every file, even after interrupted writes.
      const finalReads = finalReader?.history.slice(-files) ?? [];
      for (const { outcome } of finalReads) expect(["found", "absent"]).toContain(outcome.kind);
      expect(running.flatMap((worker) => worker.faults)).toEqual([]);
      if (large) await expectSwept(cluster);
    },
    300_000,
  );
});
