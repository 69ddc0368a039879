import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "@jest/globals";
import { serverRuntime } from "@quorumfs/platform";

const library = new URL("../../dist/process/index.js", import.meta.url).href;

/** What `body` prints, as JSON, in a process with the options of a server. */
async function printedBy(body: string, { limitBytes = 0 } = {}): Promise<unknown> {
  const program = `
    import v8 from "node:v8";
    import { syncBuiltinESMExports } from "node:module";
    process.constrainedMemory = () => ${limitBytes};
    const { claimMemoryLimit, conserveMemory, keepHeapHeadroom, onlyDataNodeEnvironment } = await import(${JSON.stringify(library)});
    const print = (value) => process.stdout.write(JSON.stringify(value), () => process.exit());
    ${body}
  `;
  const args = [...serverRuntime.nodeOptions, "--expose-gc", "--input-type=module", "--eval", program];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  expect(stderr).not.toMatch(/unrecognized flag|illegal value/);
  return JSON.parse(stdout);
}

test("small buffers that stay alive hold little memory, also where Node.js would take slabs of 64 KiB", async () => {
  const heldKiB = await printedBy(`
    Buffer.poolSize = 64 * 1024;
    conserveMemory();
    const buffers = Array.from({ length: 6400 }, () => Buffer.allocUnsafe(1024));
    const slabs = new Set(buffers.filter((_, index) => index % 64 === 63).map(({ buffer }) => buffer));
    print([...slabs].reduce((sum, slab) => sum + slab.byteLength / 1024, 0));
  `);
  expect(heldKiB).toBeLessThan(6400 / 4);
});

test("under a small memory limit, the young generation does not grow to its 32 MiB", async () => {
  const body = `
    conserveMemory();
    const survivors = [];
    for (let index = 0; index < 3e6; index += 1) survivors[index % 1e5] = { index };
    print(v8.getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size / 2 ** 20);
  `;
  expect(await printedBy(body, { limitBytes: 256 * 2 ** 20 })).toBeLessThan(24);
});

test.each([
  { limitMib: 256, isAlone: true, isForced: true },
  { limitMib: 512, isAlone: false, isForced: true },
  { limitMib: 512, isAlone: true, isForced: false },
  { limitMib: 512, isOnlyDataNode: true, isForced: false },
  { limitMib: 512, isAlone: true, heapMib: 256, isForced: true },
  { limitMib: 384, isOnlyDataNode: true, isForced: true },
])(
  "40 MiB of buffers force a collection only where memory is tight: %j",
  async ({ limitMib, isAlone, isOnlyDataNode, heapMib = 0, isForced }) => {
    const body = `
    const { constants, PerformanceObserver } = await import("node:perf_hooks");
    const { setTimeout } = await import("node:timers/promises");
    if (${isOnlyDataNode}) Object.assign(process.env, onlyDataNodeEnvironment);
    conserveMemory();
    if (${isAlone}) claimMemoryLimit();
    globalThis.heap = Array.from({ length: ${heapMib} }, () => new Array(2 ** 17).fill(0));
    const collections = [];
    new PerformanceObserver((list) => collections.push(...list.getEntries())).observe({ type: "gc" });
    globalThis.kept = [];
    while (kept.push(Buffer.alloc(4 * 2 ** 20)) < 10) await setTimeout(50);
    await setTimeout(50);
    const { NODE_PERFORMANCE_GC_MAJOR: major, NODE_PERFORMANCE_GC_FLAGS_FORCED: forced } = constants;
    print(collections.some(({ detail }) => detail.flags & forced && (detail.kind === major || !${isForced})));
  `;
    expect(await printedBy(body, { limitBytes: limitMib * 2 ** 20 })).toBe(isForced);
  },
);

test("a large heap may grow by a smaller share between collections than a small one", async () => {
  const flags = await printedBy(`
    const { setFlagsFromString } = v8;
    const nextFlag = () => new Promise((resolve) => {
      v8.setFlagsFromString = (flag) => {
        setFlagsFromString(flag);
        resolve(flag);
      };
      syncBuiltinESMExports();
    });
    setInterval(() => {}, 1000);
    gc();
    keepHeapHeadroom();
    const whenSmall = await nextFlag();
    globalThis.survivors = Array.from({ length: 12_000 }, () => new Array(1024).fill(0));
    gc();
    print([whenSmall, await nextFlag()]);
  `);
  const [whenSmall, whenLarge] = flags.map((flag) => Number(/^--heap-growing-percent=(\d+)$/.exec(flag)[1]));
  expect(whenLarge).toBeLessThan(whenSmall);
});

test("a server tells V8 to keep hidden classes through full collections", async () => {
  const flag = await printedBy(`
    v8.setFlagsFromString = (flag) => flag.startsWith("--retain-maps") && print(flag);
    syncBuiltinESMExports();
    setInterval(() => {}, 1000);
    keepHeapHeadroom();
  `);
  expect(flag).toBe("--retain-maps-for-n-gc=1000");
});
