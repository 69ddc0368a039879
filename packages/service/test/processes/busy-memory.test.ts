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
    const { conserveMemory, keepHeapHeadroom } = await import(${JSON.stringify(library)});
    const print = (value) => process.stdout.write(JSON.stringify(value), () => process.exit());
    ${body}
  `;
  const args = [...serverRuntime.nodeOptions, "--expose-gc", "--input-type=module", "--eval", program];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  expect(stderr).not.toMatch(/unrecognized flag|illegal value/);
  return JSON.parse(stdout);
}

test("a small buffer keeps a slab of 8 KiB alive, also where Node.js would take 64 KiB", async () => {
  const slabKiB = await printedBy(`
    Buffer.poolSize = 64 * 1024;
    conserveMemory();
    const buffers = Array.from({ length: 100 }, () => Buffer.allocUnsafe(1024));
    print(Math.round(buffers.at(-1).buffer.byteLength / 1024));
  `);
  expect(slabKiB).toBe(8);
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

test("a small heap may grow fourfold between collections, and a large one twofold", async () => {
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
  expect(flags).toEqual(["--heap-growing-percent=300", "--heap-growing-percent=100"]);
});
