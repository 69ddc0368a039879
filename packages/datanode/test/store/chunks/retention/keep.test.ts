import { afterEach, describe, expect, test } from "@jest/globals";
import { type Ballot, type ChunkRange } from "@quorumfs/core";
import { settle } from "@quorumfs/test-support/fakes";
import { isSoak } from "@quorumfs/test-support/suite";
import * as fc from "fast-check";
import { bytesOf, keyOf, owner, range, retireAfterMs, TestStore } from "../fixture.js";

const open: TestStore[] = [];

async function start(options: Parameters<typeof TestStore.open>[0] = {}): Promise<TestStore> {
  const store = await TestStore.open(options);
  open.push(store);
  return store;
}

afterEach(async () => {
  for (const { store } of open.splice(0)) await store.close();
});

const version = (counter: number): Ballot => ({ counter, node: 1, incarnation: 1 });
const nothing = { chunks: 0, bytes: 0, reclaimableBytes: 0, uploadingBytes: 0 };

async function putAll(node: TestStore, upload: number, chunks: number): Promise<void> {
  for (let index = 0; index < chunks; index += 1) await node.put(keyOf(upload, index), bytesOf(upload, 100));
}

describe("KEEP", () => {
  test("an overwritten version is retired, stays readable for a while, then is fully deleted", async () => {
    const node = await start();
    await putAll(node, 1, 3);
    await node.store.keep(owner, version(1), [range(1, 0, 3)]);
    expect(node.store.usage()).toEqual({ chunks: 3, bytes: 300, reclaimableBytes: 0, uploadingBytes: 0 });
    await putAll(node, 2, 2);
    await node.store.keep(owner, version(2), [range(2, 0, 2)]);
    expect(node.store.usage()).toEqual({ chunks: 5, bytes: 500, reclaimableBytes: 300, uploadingBytes: 0 });
    expect((await node.bytes(keyOf(1, 0))).equals(bytesOf(1, 100))).toBe(true);
    await node.clock.advance(retireAfterMs + 2000);
    expect(node.store.usage()).toEqual({ chunks: 2, bytes: 200, reclaimableBytes: 0, uploadingBytes: 0 });
    await expect(node.bytes(keyOf(1, 0))).rejects.toMatchObject({ code: "not_found" });
    expect(node.files.places).toHaveLength(2);
    await node.store.keep(owner, version(3), []);
    await node.clock.advance(retireAfterMs + 2000);
    expect(node.store.usage()).toEqual(nothing);
    expect(node.files.places).toEqual([]);
    for (const table of [
      "chunks",
      "chunk-places",
      "chunk-retired",
      "chunk-leases",
      "chunk-digests",
      "chunk-kept",
      "chunk-owners",
    ]) {
      expect([table, node.disk.table(table).rows.length]).toEqual([table, 0]);
    }
  });

  test("a late or repeated notice changes nothing", async () => {
    const node = await start();
    await putAll(node, 1, 2);
    await putAll(node, 2, 2);
    await node.store.keep(owner, version(2), [range(2, 0, 2)]);
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    await node.store.keep(owner, version(2), [range(2, 0, 2)]);
    expect(node.store.usage()).toEqual({ chunks: 4, bytes: 400, reclaimableBytes: 0, uploadingBytes: 200 });
    expect(await node.isHere(keyOf(2, 1))).toBe(true);
  });

  test("a notice for an ordinary file costs one commit, however many appends the file has", async () => {
    const node = await start();
    const ranges: ChunkRange[] = [];
    for (let upload = 1; upload <= 20; upload += 1) {
      await putAll(node, upload, 2);
      if (upload % 2 === 0) ranges.push(range(upload, 0, 1));
      const before = node.disk.commits;
      await node.store.keep(owner, version(upload), [...ranges, range(upload, 1, 1)]);
      expect(node.disk.commits - before).toBe(1);
    }
  });

  test("notices of different files that arrive together share one commit", async () => {
    const node = await start();
    const files = ["a", "b", "c"].map((path) => ({ ...owner, path }));
    for (const file of files) await node.put(keyOf(1, 0, file), bytesOf(1, 100));
    const before = node.disk.commits;
    await Promise.all(files.map((file) => node.store.keep(file, version(1), [range(1, 0, 1)])));
    expect(node.disk.commits - before).toBe(1);
    expect(node.store.usage()).toMatchObject({ chunks: 3, uploadingBytes: 0 });
  });

  test("retires a version that has more chunks than fit into one update of the chunk index", async () => {
    const node = await start();
    await Promise.all(Array.from({ length: 1100 }, (_, index) => node.put(keyOf(1, index), bytesOf(1, 10))));
    await node.store.keep(owner, version(1), [range(1, 0, 1100)]);
    await node.store.keep(owner, version(2), [range(1, 1050, 1)]);
    expect(node.store.usage()).toEqual({ chunks: 1100, bytes: 11_000, reclaimableBytes: 10_990, uploadingBytes: 0 });
    expect(node.missing).toEqual([]);
  });

  test("a chunk that arrives after its version was replaced is retired by the next version", async () => {
    const node = await start();
    await putAll(node, 1, 1);
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    await putAll(node, 2, 1);
    await node.store.keep(owner, version(2), [range(2, 0, 1)]);
    await node.put(keyOf(1, 1), bytesOf(1, 100));
    expect(node.store.usage()).toMatchObject({ chunks: 3, reclaimableBytes: 100 });
    await putAll(node, 3, 1);
    await node.store.keep(owner, version(3), [range(3, 0, 1)]);
    expect(node.store.usage()).toMatchObject({ chunks: 4, reclaimableBytes: 300 });
  });

  test("an append keeps the chunks that it reuses, and retires the partial chunk that it replaces", async () => {
    const node = await start();
    await putAll(node, 1, 3);
    await node.store.keep(owner, version(1), [range(1, 0, 3)]);
    await putAll(node, 2, 1);
    await node.store.keep(owner, version(2), [range(1, 0, 2), range(2, 0, 1)]);
    await node.clock.advance(retireAfterMs + 2000);
    expect(await node.store.stat(owner, [range(1, 0, 3), range(2, 0, 1)])).toMatchObject([
      { size: 100 },
      { size: 100 },
      undefined,
      { size: 100 },
    ]);
  });

  test("does not touch other files, even if their paths share a prefix", async () => {
    const node = await start();
    const others = ["films/a", "films/a.mkv/b", "films/a.mkv2"].map((path) => ({ ...owner, path }));
    for (const other of others) await node.put(keyOf(1, 0, other), bytesOf(1, 100));
    for (const other of others) await node.store.keep(other, version(1), [range(1, 0, 1)]);
    await putAll(node, 1, 1);
    await node.store.keep(owner, version(1), [range(1, 0, 1)]);
    await node.store.keep(owner, version(2), []);
    await node.clock.advance(retireAfterMs + 2000);
    expect(node.store.usage()).toEqual({ chunks: 3, bytes: 300, reclaimableBytes: 0, uploadingBytes: 0 });
  });

  test("owes missing referenced chunks only if they belong here", async () => {
    const node = await start({ belongsHere: (_, index) => index % 2 === 0 });
    await node.put(keyOf(1, 0), bytesOf(1, 100));
    await node.store.keep(owner, version(1), [range(1, 0, 6)]);
    expect(node.missing).toEqual([keyOf(1, 2), keyOf(1, 4)]);
    // The chunk arrives for a referenced upload, so it needs no lease and no sweep.
    await node.put(keyOf(1, 2), bytesOf(1, 100));
    expect(node.store.usage()).toMatchObject({ chunks: 2, uploadingBytes: 0 });
    expect(node.missing).toEqual([keyOf(1, 4)]);
    await node.store.keep(owner, version(2), []);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: 200 });
  });

  test("reports a referenced chunk that belongs elsewhere, and keeps it until it is dropped", async () => {
    let belongsHere = true;
    const node = await start({ belongsHere: () => belongsHere });
    await putAll(node, 1, 2);
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    expect(node.foreign).toEqual([]);
    belongsHere = false;
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    expect(node.foreign).toEqual([keyOf(1, 0), keyOf(1, 1)]);
    expect(node.missing).toEqual([]);
    expect(node.store.usage()).toMatchObject({ chunks: 2, reclaimableBytes: 0 });
  });

  test("writes no rows for a file whose chunks are not on this node and do not belong there", async () => {
    const node = await start({ belongsHere: () => false });
    await node.store.keep(owner, version(1), [range(1, 0, 6)]);
    await node.store.keep(owner, version(2), []);
    expect(node.disk.table("chunk-owners").rows).toEqual([]);
    expect(node.disk.table("chunk-kept").rows).toEqual([]);
  });

  test("forgets chunks that never arrived once their version is replaced", async () => {
    const node = await start();
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    expect(node.missing).toHaveLength(2);
    await node.store.keep(owner, version(2), []);
    expect(node.missing).toEqual([]);
    expect(node.disk.table("chunk-owners").rows).toEqual([]);
    expect(node.disk.table("chunk-kept").rows).toEqual([]);
  });

  test("revives a retired chunk that a newer version references again", async () => {
    const node = await start();
    await putAll(node, 1, 2);
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    await node.store.keep(owner, version(2), [range(1, 0, 1)]);
    await node.store.keep(owner, version(3), [range(1, 0, 2)]);
    expect(node.store.usage()).toMatchObject({ chunks: 2, reclaimableBytes: 0 });
    await node.clock.advance(retireAfterMs + 2000);
    expect(await node.store.verify(keyOf(1, 1))).toBe("intact");
  });

  test("a crash in the middle of a notice loses no chunk that the notice lists, even if older notices follow", async () => {
    for (let commits = 0; commits < 6; commits += 1) {
      const node = await start();
      await putAll(node, 1, 2);
      await node.store.keep(owner, version(1), [range(1, 0, 2)]);
      await putAll(node, 2, 2);
      node.disk.hold();
      const keeping = node.store.keep(owner, version(2), [range(2, 0, 2), range(1, 0, 1)]);
      for (let done = 0; done < commits; done += 1) {
        await settle();
        node.disk.release(1);
        node.disk.hold();
      }
      await settle();
      const after = await start({ disk: node.disk.crash(), files: node.files, clock: node.clock });
      await after.store.keep(owner, version(1), [range(1, 0, 2)]);
      for (const key of [keyOf(1, 0), keyOf(2, 0), keyOf(2, 1)]) expect(await after.isHere(key)).toBe(true);
      await after.store.keep(owner, version(2), [range(2, 0, 2), range(1, 0, 1)]);
      expect(after.store.usage()).toEqual({ chunks: 4, bytes: 400, reclaimableBytes: 100, uploadingBytes: 0 });
      node.disk.release();
      for (let turn = 0; turn < 6; turn += 1) {
        await settle();
        node.disk.release();
      }
      await keeping;
    }
  });

  test("a notice with thousands of chunks yields to the event loop", async () => {
    const node = await start({ belongsHere: () => false });
    let turns = 0;
    const counting = setInterval(() => (turns += 1), 0);
    await node.put(keyOf(1, 0), bytesOf(1, 10));
    await node.store.keep(owner, version(1), [range(1, 0, 2_000_000)]);
    clearInterval(counting);
    expect(turns).toBeGreaterThan(10);
  });

  test("release frees the referenced chunks, and those of uploads in progress", async () => {
    const node = await start();
    await putAll(node, 1, 2);
    await node.store.keep(owner, version(7), [range(1, 0, 2)]);
    await putAll(node, 2, 1);
    await node.store.release(owner);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: 300, uploadingBytes: 0 });
    await node.clock.advance(retireAfterMs + 2000);
    expect(node.store.usage()).toEqual(nothing);
    expect(node.disk.table("chunk-owners").rows).toEqual([]);
  });

  test("a notice with no new information writes nothing", async () => {
    const node = await start();
    await putAll(node, 1, 3);
    await node.store.keep(owner, version(1), [range(1, 0, 3)]);
    const { commits } = node.disk;
    await node.store.keep(owner, version(1), [range(1, 0, 3)]);
    expect(node.disk.commits).toBe(commits);
  });

  test("rejects invalid ranges", async () => {
    const node = await start();
    const bad: ChunkRange[][] = [
      [{ upload: new Uint8Array(15), first: 0, count: 1 }],
      [range(1, 0, 0)],
      [range(1, 2 ** 32 - 1, 2)],
      [range(1, 0, 2 ** 31)],
    ];
    for (const ranges of bad) {
      await expect(node.store.keep(owner, version(1), ranges)).rejects.toMatchObject({ code: "invalid_argument" });
    }
    await node.store.keep(owner, version(1), [range(1, 2 ** 32 - 1, 1)]);
    expect(node.missing).toEqual([keyOf(1, 2 ** 32 - 1)]);
  });
});

describe("leases", () => {
  const leaseMs = 60_000;

  test("an abandoned upload is deleted only after its lease has expired and an identity round has run", async () => {
    const node = await start({ leaseMs });
    await putAll(node, 1, 2);
    await node.store.keep(owner, version(1), [], { afterIdentityRound: true });
    expect(node.store.usage()).toMatchObject({ uploadingBytes: 200, reclaimableBytes: 0 });
    await node.clock.advance(leaseMs);
    await node.store.keep(owner, version(2), []);
    expect(await node.isHere(keyOf(1, 0))).toBe(true);
    await node.store.keep(owner, version(3), [], { afterIdentityRound: true });
    expect(await node.isHere(keyOf(1, 0))).toBe(false);
    await node.clock.advance(retireAfterMs + 2000);
    expect(node.store.usage()).toEqual(nothing);
  });

  test.each(["a renewal", "resending a chunk"])(
    "%s revives a retired upload for another lease period",
    async (what) => {
      const node = await start({ leaseMs });
      await putAll(node, 1, 2);
      await node.clock.advance(leaseMs);
      await node.store.keep(owner, version(1), [], { afterIdentityRound: true });
      if (what === "a renewal") await node.store.stat(owner, [range(1, 0, 1)], { renew: true });
      else expect(await node.put(keyOf(1, 0), bytesOf(1, 100))).toBe("held");
      expect(await node.store.stat(owner, [range(1, 0, 2)])).toMatchObject([{ size: 100 }, undefined]);
      expect(node.store.usage()).toMatchObject({ uploadingBytes: 100, reclaimableBytes: 100 });
      await node.store.keep(owner, version(1), [], { afterIdentityRound: true });
      await node.clock.advance(leaseMs - 1);
      expect(await node.isHere(keyOf(1, 0))).toBe(true);
    },
  );

  test("retires the unreferenced chunks of an upload when a version first references it", async () => {
    const node = await start();
    await putAll(node, 1, 2);
    // An earlier notice scanned the file when there was nothing to retire.
    await node.store.keep(owner, version(1), []);
    await node.store.keep(owner, version(2), [range(1, 1, 1)]);
    expect(node.store.usage()).toMatchObject({ uploadingBytes: 0, reclaimableBytes: 100 });
  });

  test("reading a retired upload delays its deletion", async () => {
    const node = await start();
    await putAll(node, 1, 2);
    await node.store.keep(owner, version(1), [range(1, 0, 2)]);
    await node.store.keep(owner, version(2), []);
    for (let minute = 0; minute < 15; minute += 1) {
      await node.clock.advance(60_000);
      await node.bytes(keyOf(1, 1));
    }
    expect(await node.store.verify(keyOf(1, 0))).toBe("intact");
    await node.clock.advance(retireAfterMs + 2000);
    expect(node.store.usage()).toEqual(nothing);
  });

  test("retired chunks are deleted batch after batch, without a pause", async () => {
    const node = await start({ retireAfterMs: 0 });
    await putAll(node, 1, 300);
    await node.store.keep(owner, version(1), [range(1, 0, 300)]);
    await node.store.keep(owner, version(2), []);
    await node.clock.advance(1001);
    expect(node.store.usage()).toEqual(nothing);
    expect(node.files.places).toEqual([]);
  });

  test("files count as leftovers if a crash came between deleting rows and files", async () => {
    const node = await start({ retireAfterMs: 0 });
    await putAll(node, 1, 3);
    await node.store.keep(owner, version(1), [range(1, 0, 3)]);
    await node.store.keep(owner, version(2), []);
    node.files.remove = () => Promise.reject(new Error("crashed here"));
    await node.clock.advance(1001);
    expect(node.store.usage()).toEqual(nothing);
    expect(node.files.places).toHaveLength(3);
    Reflect.deleteProperty(node.files, "remove");
    const again = await node.restart(node.disk.crash());
    open.push(again);
    const { value: found } = await again.store.quarantine.inspect(10, { aborted: false }).next();
    expect(found.map(({ isLeftover }) => isLeftover)).toEqual([true, true, true]);
  });
});

/** A deliberately simple model of what the store should hold. */
class Oracle {
  readonly chunks = new Map<string, "needed" | "retired">();
  readonly named = new Set<number>();
  readonly leases = new Map<number, number>();
  known = -1;

  put(upload: number, index: number, nowMs: number, leaseMs: number): void {
    const name = `${upload}/${index}`;
    const before = this.chunks.get(name);
    if (!this.named.has(upload)) {
      this.leases.set(upload, nowMs + leaseMs);
      this.chunks.set(name, "needed");
    } else if (!before) {
      this.chunks.set(name, "needed");
    }
  }

  keep(counter: number, names: ReadonlySet<string>, nowMs: number, settled: boolean): void {
    if (counter < this.known) return;
    this.known = counter;
    for (const name of names) this.named.add(Number(name.split("/")[0]));
    for (const name of this.chunks.keys()) {
      const upload = Number(name.split("/")[0]);
      const over = (this.leases.get(upload) ?? 0) <= nowMs;
      if (names.has(name)) this.chunks.set(name, "needed");
      else if (this.named.has(upload) || (settled && over)) this.chunks.set(name, "retired");
    }
    // The store forgets uploads whose chunks neither are nor belong on this node.
    const present = new Set([...this.chunks.keys(), ...names].map((name) => Number(name.split("/")[0])));
    for (const upload of this.named) if (!present.has(upload)) this.named.delete(upload);
    if (present.size === 0) this.known = -1;
  }
}

describe("random sequences of operations", () => {
  const uploads = 3;
  const chunks = 3;
  const leaseMs = 5000;
  const names = fc.uniqueArray(fc.tuple(fc.integer({ min: 1, max: uploads }), fc.nat(chunks - 1)), {
    selector: ([upload, index]) => `${upload}/${index}`,
    maxLength: 5,
  });
  const versions = 9;
  /** Indexed by counter, so that a version references the same chunks in every notice. */
  const namesOf = fc.array(names, { minLength: versions, maxLength: versions });
  const steps = fc.array(
    fc.oneof(
      fc.record({
        kind: fc.constant("put" as const),
        upload: fc.integer({ min: 1, max: uploads }),
        index: fc.nat(chunks - 1),
      }),
      fc.record({ kind: fc.constant("keep" as const), counter: fc.nat(versions - 1), settled: fc.boolean() }),
      fc.record({ kind: fc.constant("pass" as const), ms: fc.integer({ min: 1, max: 4000 }) }),
      fc.record({ kind: fc.constant("restart" as const) }),
    ),
    { maxLength: 25 },
  );

  test("the store's durable contents and totals match a reference model", async () => {
    await fc.assert(
      fc.property(steps, namesOf, async (history, named) => {
        // No chunk is deleted within this time, so that the model need not predict deletions.
        let node = await TestStore.open({ leaseMs, retireAfterMs: 10_000_000 });
        const oracle = new Oracle();
        for (const step of history) {
          if (step.kind === "put") {
            await node.put(keyOf(step.upload, step.index), bytesOf(step.upload, 10));
            oracle.put(step.upload, step.index, node.clock.wallMs(), leaseMs);
          } else if (step.kind === "keep") {
            const listed = named[step.counter] ?? [];
            const ranges = listed.map(([upload, index]) => range(upload, index, 1));
            await node.store.keep(owner, version(step.counter), ranges, { afterIdentityRound: step.settled });
            const set = new Set(listed.map(([upload, index]) => `${upload}/${index}`));
            oracle.keep(step.counter, set, node.clock.wallMs(), step.settled);
          } else if (step.kind === "pass") {
            await node.clock.advance(step.ms);
          } else {
            await node.store.close();
            node = await TestStore.open({
              disk: node.disk.crash(),
              files: node.files,
              clock: node.clock,
              leaseMs,
              retireAfterMs: 10_000_000,
            });
          }
          let retired = 0;
          for (const [name, state] of oracle.chunks) {
            const [upload = 0, index = 0] = name.split("/").map(Number);
            const [found] = await node.store.stat(owner, [range(upload, index, 1)]);
            // A retired chunk that was never referenced counts as gone.
            const shown = state === "needed" || oracle.named.has(upload);
            expect([name, found !== undefined]).toEqual([name, shown]);
            expect(await node.store.verify(keyOf(upload, index))).toBe("intact");
            if (state === "retired") retired += 10;
          }
          const { chunks: held, bytes, reclaimableBytes, uploadingBytes } = node.store.usage();
          expect([held, bytes]).toEqual([oracle.chunks.size, oracle.chunks.size * 10]);
          const leased = [...oracle.chunks].filter(
            ([name, state]) => state === "needed" && !oracle.named.has(Number(name.split("/")[0])),
          );
          expect(reclaimableBytes + uploadingBytes).toBe(retired + leased.length * 10);
        }
        await node.store.close();
      }),
      { numRuns: isSoak ? 300 : 25 },
    );
  });
});
