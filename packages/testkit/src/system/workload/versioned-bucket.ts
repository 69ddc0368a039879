import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { Coverage } from "../../simulation/coverage.js";
import type { VersionOperation } from "../../versions/history.js";
import { type Inventory, VersionUser } from "../../versions/user.js";
import { findVersionViolations } from "../../versions/violations.js";
import type { PlannedVersions, SystemPlan } from "../plan/system-plan.js";
import type { World } from "../world/world.js";
import type { Caller } from "./simulated-user.js";

const bucket = "versioned";
const timeoutsMs = [300, 3_000, 10_000, 30_000];
const retryMs = 5_000;

/** The versioned bucket of a run, with the history of all its users. */
export class VersionedBucket {
  readonly #world: World;
  readonly #plan: SystemPlan;
  readonly #versions: PlannedVersions;
  readonly #history: VersionOperation[] = [];

  constructor(world: World, plan: SystemPlan, versions: PlannedVersions) {
    this.#world = world;
    this.#plan = plan;
    this.#versions = versions;
  }

  async create(admin: QuorumFs): Promise<void> {
    const { read = 2, write = 2 } = this.#plan.buckets[0] ?? {};
    const isEnabled = this.#versions.switchesAtMs.length === 0;
    await admin.buckets.create(bucket, {
      readQuorum: read,
      writeQuorum: write,
      ...(isEnabled && { versioning: "enabled" }),
    });
  }

  /** Enables and suspends versioning as planned. A switch that fails because of a fault is skipped. */
  async switchAsPlanned(admin: QuorumFs): Promise<void> {
    const startMs = this.#world.nowMs;
    for (const [index, atMs] of this.#versions.switchesAtMs.entries()) {
      await this.#world.sleep(Math.max(0, startMs + atMs - this.#world.nowMs));
      const versioning = index % 2 === 0 ? "enabled" : "suspended";
      await admin.buckets.setSettings(bucket, { versioning }, { timeoutMs: 5_000 }).catch((thrown: unknown) => {
        if (QuorumError.from(thrown).code === "internal") throw thrown;
      });
    }
  }

  async work(caller: Caller, operations: number): Promise<void> {
    const user = this.#userOf(caller);
    for (let count = 0; count < operations; count += 1) {
      await user.act();
      await this.#world.sleep(caller.random.fraction() ** 2 * this.#plan.thinkMs);
    }
  }

  /**
   * Reads all versions, retrying until that succeeds.
   * @throws Error if it still fails after `withinMs`
   */
  async audit(caller: Caller, withinMs: number): Promise<Inventory> {
    const user = this.#userOf(caller);
    const endMs = this.#world.nowMs + withinMs;
    for (;;) {
      try {
        return await user.audit(10_000);
      } catch (cause) {
        const { code, message } = QuorumError.from(cause);
        if (this.#world.nowMs > endMs) throw new Error(`after healing, ${code}: ${message}`, { cause });
      }
      await this.#world.sleep(retryMs);
    }
  }

  /** @returns the violations in the history, if there are any */
  check(coverage: Coverage): string | undefined {
    for (const { request, outcome } of this.#history) coverage.count(`versions: ${request.kind}: ${outcome.kind}`);
    const lines = findVersionViolations(this.#history).map(({ kind, file, what }) => `${kind} in ${file}: ${what}`);
    return lines.length === 0 ? undefined : lines.join("\n");
  }

  #userOf(caller: Caller): VersionUser {
    const { files } = this.#versions;
    const { largeShare, largeBytes } = this.#plan;
    const nowMs = () => this.#world.nowMs;
    return new VersionUser({
      ...caller,
      bucket,
      files,
      largeShare,
      largeBytes,
      // A user may purge any version, even a file's last one.
      versionsKept: 0,
      timeoutsMs,
      nowMs,
      history: this.#history,
    });
  }
}
