import { afterEach, describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import type { ClusterView } from "../../../../src/cluster/cluster-view.js";
import {
  OwnerChecks,
  sweepEveryMsDefault as sweepEveryMs,
} from "../../../../src/serve/large-files/retention/owner-checks.js";
import type { Recipients, WalkResult } from "../../../../src/serve/large-files/retention/owner-walks.js";
import { StepClock } from "../../../support/step-clock.js";
import { clusterOf } from "../fixture.js";

const done: WalkResult = { checked: 1, failed: 0 };
const failed: WalkResult = { checked: 1, failed: 1 };

class Subject {
  readonly clock = new StepClock();
  readonly walked: string[] = [];
  result = done;
  #install: (view: ClusterView, before: ClusterView) => void = () => {};
  readonly checks = new OwnerChecks({
    sweepEveryMs,
    walks: {
      lapsed: () => this.#walk("lapsed"),
      owners: () => this.#walk("owners"),
      holders: (audience) => this.#walk(`holders for ${nameOf(audience)}`),
    },
    store: {
      onInstalled: (listener) => {
        this.#install = listener;
        return () => (this.#install = () => {});
      },
    },
    isLocal: (node) => node === 1,
    clock: this.clock,
    log: silentLog,
  });

  async #walk(name: string): Promise<WalkResult> {
    this.walked.push(name);
    return this.result;
  }

  /** Simulates the return of the nodes in `down`. */
  back(...down: readonly number[]): void {
    this.#install(clusterOf(3).view, clusterOf(3, down).view);
  }
}

function nameOf(audience: Recipients): string {
  return audience === "all" ? "all" : [...audience].join(" and ");
}

let subject: Subject;
afterEach(() => subject.checks.close());

describe("scheduling the checks of chunk owners", () => {
  test("checks expired uploads and local files at startup, then expired uploads every minute", async () => {
    subject = new Subject();
    subject.checks.start();
    await subject.clock.pass(5000);
    expect(subject.walked.splice(0)).toEqual(["lapsed", "owners"]);
    await subject.clock.pass(3 * sweepEveryMs);
    expect(subject.walked).toEqual(["lapsed", "lapsed", "lapsed"]);
  });

  test("notifies only the returning node of what it may have missed", async () => {
    subject = new Subject();
    subject.back(2);
    await subject.clock.pass(1);
    expect(subject.walked).toEqual(["holders for 2"]);
  });

  test("runs one walk for several nodes that return together", async () => {
    subject = new Subject();
    subject.back(2);
    subject.back(3);
    subject.back(2);
    await subject.clock.pass(1);
    expect(subject.walked).toEqual(["holders for 2 and 3"]);
  });

  test("checks its own chunks after this node was considered down", async () => {
    subject = new Subject();
    subject.back(1);
    await subject.clock.pass(1);
    expect(subject.walked).toEqual(["owners"]);
  });

  test("runs no walk for a new view in which no node has returned", async () => {
    subject = new Subject();
    subject.back();
    await subject.clock.pass(1);
    expect(subject.walked).toEqual([]);
  });

  test("runs every walk, for all nodes, after a scrub", async () => {
    subject = new Subject();
    subject.checks.checkAll();
    await subject.clock.pass(1);
    expect(subject.walked).toEqual(["owners", "holders for all"]);
  });

  test("retries an incomplete walk with backoff", async () => {
    subject = new Subject();
    subject.result = failed;
    subject.checks.checkAll();
    await subject.clock.pass(29_000);
    expect(subject.walked.splice(0)).toEqual(["owners", "holders for all"]);
    await subject.clock.pass(2000);
    expect(subject.walked).toEqual(["owners"]);
    subject.result = done;
    await subject.clock.pass(600_000);
    expect(subject.walked).toEqual(["owners", "holders for all", "owners"]);
  });

  test("does not starve other walks when each walk over expired uploads outlasts its interval", async () => {
    subject = new Subject();
    const { clock, walked } = subject;
    let sweeps = 0;
    // Never done before the next sweep is due.
    const checks = new OwnerChecks({
      sweepEveryMs,
      walks: {
        lapsed: () =>
          new Promise((resolve) => {
            sweeps += 1;
            clock.after(2 * sweepEveryMs, () => resolve(failed));
          }),
        owners: async () => {
          walked.push("owners");
          return done;
        },
        holders: () => Promise.resolve(done),
      },
      store: { onInstalled: () => () => undefined },
      isLocal: () => false,
      clock,
      log: silentLog,
    });
    checks.start();
    await clock.pass(5 * sweepEveryMs);
    expect(sweeps).toBeGreaterThan(1);
    expect(walked).toEqual(["owners"]);
    const closing = checks.close();
    await clock.pass(2 * sweepEveryMs);
    await closing;
  });

  test("runs no walk after close", async () => {
    subject = new Subject();
    subject.checks.start();
    await subject.checks.close();
    subject.checks.checkAll();
    await subject.clock.pass(100_000);
    expect(subject.walked).toEqual([]);
    expect(subject.clock.timers).toBe(0);
  });
});
