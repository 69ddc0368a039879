/** The real replicator and feed on a simulated source that goes back. A story fails by throwing. */
import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { CopyJudgement, noop } from "@quorumfs/core";
import { formatCursor, parseCursor } from "@quorumfs/test-support/client-internals";
import {
  ClusterBucket,
  fileCopier,
  Replicator,
  Retries,
  startingPoint,
} from "@quorumfs/test-support/connectors-internals";
import { acceptLoss, lose } from "../lost-records/lose.js";
import { play } from "../recovery/disaster.js";

/** Replicates the bucket `box` to a map. */
class Mirror {
  /** The state file. */
  state;
  /** What a process would leave that is killed right after its last copy. */
  stateAtLastCopy;
  targetAheadMs = 0;
  readonly #copies = new Map();
  readonly #disaster;

  constructor(disaster) {
    this.#disaster = disaster;
  }

  /** A null deletes the file. */
  async write(files): Promise<void> {
    const { fs } = this.#disaster;
    for (const [path, text] of Object.entries(files))
      await (text === null ? fs.delete(`box/${path}`) : fs.put(`box/${path}`, text, { attributes: { text } }));
    await this.#disaster.world.sleep(100);
  }

  /** Takes a snapshot of every running machine. @returns a function that restores them all */
  snapshot(): () => Promise<void> {
    const restores = this.#servers().map(({ volume }) => volume.restore.bind(volume, volume.snapshot()));
    return () => this.reboot(() => restores.forEach((restore) => restore()));
  }

  async reboot(whileDown = noop): Promise<void> {
    for (const server of this.#servers()) server.kill("killed");
    whileDown();
    await this.#disaster.world.sleep(10);
    for (const server of this.#servers()) void server.start();
    await this.#disaster.world.sleep(5000);
    await this.#disaster.connect();
  }

  async trimLogs(): Promise<void> {
    await this.#disaster.fs.buckets.setFeed("box", 1000);
    await this.#disaster.world.sleep(8000);
  }

  /** Leaves the state as it is read from a file of 0.2.0. */
  dropStamps(): void {
    const cursor = formatCursor({ ...parseCursor(this.state.cursor), stamps: new Map() });
    this.state = { ...this.state, cursor, seen: cursor };
  }

  /** Replicates once, with a full pass, and checks how that ends and what the target has then. */
  async expect(outcome: string, files, { feedDelayMs = 0 } = {}): Promise<void> {
    const { client, process } = await this.#disaster.cluster.connect();
    const { clock, random } = process;
    const stop = new AbortController();
    const { signal } = stop;
    setMaxListeners(0, signal);
    const options = {
      ...{ once: true, deletes: true, passEveryMs: 0, parallel: 2, clock, random, stop, signal },
      source: new ClusterBucket(client, { bucket: "box", prefix: "" }, { signal }),
      target: this.#target(),
      reporter: { note: noop, detail: noop, problem: noop },
      judgement: new CopyJudgement(new Set(), { note: noop, problem: noop }),
    };
    let [replicator, ended] = [undefined, ""];
    try {
      const start = await startingPoint(options, { stored: this.state, nowMs: clock.wallMs() });
      const save = async () => void (this.state = structuredClone(replicator.checkpoint));
      replicator = new Replicator(
        { ...options, save, copier: fileCopier(options), retries: new Retries(options) },
        start,
      );
      await this.#disaster.world.sleep(feedDelayMs);
      await replicator.run();
      ended = replicator.status.state;
    } catch (error) {
      stop.abort(error);
      const { details } = signal.reason;
      if (!details?.cursorExpired && !details?.wentBack) throw error;
      ended = details.wentBack ? "went back" : "unknown";
    }
    this.state = replicator?.checkpoint ?? this.state;
    await client.close();
    const copies = Object.fromEntries([...this.#copies].map(([path, { attributes }]) => [path, attributes.text]));
    assert.deepEqual([ended, copies], [outcome, files]);
  }

  #servers() {
    return [this.#disaster.cluster.superNode, ...this.#disaster.cluster.dataNodes];
  }

  #target() {
    const copies = this.#copies;
    return {
      identity: "map",
      async *list() {
        yield* [...copies.keys()].sort().map((path) => copies.get(path));
      },
      stat: async (path) => copies.get(path),
      isListed: async () => true,
      isCopyOf: (copy, file) => copy.etag === file.etag,
      put: async ({ path }, { file }) => {
        copies.set(path, {
          ...file,
          modifiedAt: this.#disaster.cluster.superNode.machine.wallMs() + this.targetAheadMs,
        });
        this.stateAtLastCopy = this.state;
      },
      delete: async (path) => void copies.delete(path),
    };
  }
}

const older = { a: "old" };
const newer = { a: "new", b: "only copy" };

/** Each story begins with `older` in a snapshot of the source and of the state file, and `newer` on both sides. */
function story(tell, nodes = 3) {
  return () =>
    play({ nodes, replicas: nodes }, async (disaster) => {
      const mirror = new Mirror(disaster);
      await disaster.fs.buckets.create("box");
      // All nodes get to know the bucket. One that voted late would make the feed repeat the change.
      await disaster.world.sleep(2000);
      await mirror.write(older);
      await mirror.expect("in sync", older);
      const [restore, olderState] = [mirror.snapshot(), mirror.state];
      await mirror.write(newer);
      await mirror.expect("in sync", newer);
      await tell(mirror, { disaster, restore, olderState });
    });
}

export const stories = {
  "the source loses a range of records": story(async (mirror, { disaster }) => {
    await lose(disaster, ["aa", "c"]);
    await mirror.write({ a: null, z: "behind the gap" });
    await mirror.expect("failing", { b: newer.b, z: "behind the gap" });
    assert.deepEqual([mirror.state.gaps.length, mirror.state.pending], [1, []]);
  }, 1),
  "a file is lost before the feed has reported it, and is given up": story(async (mirror, { disaster }) => {
    await mirror.write({ b: "lost", z: "later" });
    await lose(disaster, ["b", "c"], { keepsNames: true });
    await mirror.expect("failing", { ...newer, z: "later" });
    await acceptLoss(disaster);
    await mirror.expect("went back", { ...newer, z: "later" });
  }, 1),
  "a restart is no restore": story(async (mirror) => {
    await mirror.reboot();
    await mirror.write({ a: "third", b: null });
    await mirror.expect("in sync", { a: "third" });
  }),
  "the logs are only trimmed": story(async (mirror) => {
    await mirror.write({ a: "third", b: null });
    await mirror.trimLogs();
    await mirror.expect("diverged", { ...newer, a: "third" });
  }),
  "the restored logs catch up and are trimmed": story(async (mirror, { disaster, restore }) => {
    await restore();
    for (let round = 0; round < 8; round += 1) {
      await mirror.write({ a: `other ${round}` });
      await disaster.fs.watchCursor("box");
    }
    await mirror.trimLogs();
    await mirror.expect("went back", newer);
    await mirror.expect("went back", newer);
  }),
  "the restored feed is turned off and on": story(async (mirror, { disaster, restore }) => {
    await restore();
    for (const keepMs of [0, 60_000]) await disaster.fs.buckets.setFeed("box", keepMs);
    await mirror.expect("went back", newer);
  }),
  "workers reach the restored source before the feed": story(async (mirror, { restore }) => {
    await restore();
    for (const path of ["a", "b"]) {
      mirror.state.pending = [{ path, sinceMs: 0, proof: "deleted" }];
      await mirror.expect("went back", newer, { feedDelayMs: 2000 });
    }
  }),
  "workers had copied what is newer than the feed's cursor": story(async (mirror, { restore, olderState }) => {
    await restore();
    mirror.state.cursor = olderState.cursor;
    await mirror.write({ a: "other" });
    await mirror.expect("went back", newer);
  }),
  "the process is killed right after a copy": story(async (mirror) => {
    await mirror.write({ c: "first" });
    await mirror.write({ c: null });
    const restore = mirror.snapshot();
    await mirror.write({ c: "only copy" });
    await mirror.expect("in sync", { ...newer, c: "only copy" });
    mirror.state = mirror.stateAtLastCopy;
    await restore();
    await mirror.expect("went back", { ...newer, c: "only copy" });
  }),
  "the state file is restored too": story(async (mirror, { restore, olderState }) => {
    await restore();
    mirror.state = olderState;
    await mirror.expect("diverged", newer);
  }),
  "a restored state file has changes left to copy": story(async (mirror, { disaster: { world } }) => {
    await mirror.write({ a: "not copied yet", b: null });
    const [restore, state] = [mirror.snapshot(), mirror.state];
    const latest = { a: "latest", b: "written again" };
    await world.sleep(20_000);
    await mirror.write(latest);
    await mirror.expect("in sync", latest);
    await world.sleep(20_000);
    await restore();
    mirror.state = state;
    await mirror.expect("diverged", latest);
  }),
  "the target's clock is wrong": story(async (mirror, { disaster: { world } }) => {
    for (const aheadMs of [20_000, -17_000, -20_000, 0]) {
      mirror.targetAheadMs = aheadMs;
      await mirror.write({ a: `${aheadMs}` });
      await mirror.expect("in sync", { ...newer, a: `${aheadMs}` });
      await world.sleep(40_000);
    }
  }),
  "the cursor has no stamps": story(async (mirror, { restore }) => {
    await restore();
    mirror.dropStamps();
    await mirror.expect("went back", newer);
    await mirror.write({ a: "other" });
    await mirror.expect("went back", newer);
    await mirror.trimLogs();
    await mirror.expect("unknown", newer);
  }),
  "the bucket is created again": story(async (mirror, { disaster: { fs } }) => {
    await mirror.write({ a: null, b: null });
    await fs.buckets.delete("box");
    await fs.buckets.create("box");
    await mirror.write(older);
    await mirror.expect("went back", newer);
    await assert.rejects(fs.watchCursor("box", { continues: mirror.state.seen }), ({ details }) => details.wentBack);
  }),
  "a recovery sets a file back": story(async (mirror, { disaster }) => {
    await disaster.kill(3);
    await mirror.write({ a: "third" });
    await mirror.expect("in sync", { ...newer, a: "third" });
    await disaster.kill(1, 2);
    await disaster.restart(3);
    await disaster.recover(1, 2);
    await disaster.untilLayoutSettled();
    await mirror.expect("went back", { ...newer, a: "third" });
  }),
};
