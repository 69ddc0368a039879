import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { expect } from "@jest/globals";
import { clone } from "@quorumfs/test-support";
import { testOnLinux } from "@quorumfs/test-support/needs";

const bytes = 32 * 2 ** 20;
const expected = createHash("sha256").update(Buffer.alloc(bytes, 7)).digest("hex");

/** Hashes enough for a thread, in a process of its own. */
function hashWithin(limit: string, preparation = "") {
  const program = `
    import { openSync } from "node:fs";
    import { digestOf, iteratedSource } from "${clone}/packages/platform/dist/index.js";
    const { stdout, stderr } = process;
    let threads = 0;
    process.on("worker", () => (threads += 1));
    ${preparation}
    const digest = await digestOf(iteratedSource(Array(32).fill(Buffer.alloc(2 ** 20, 7))), { size: ${bytes} });
    stdout.write(JSON.stringify({ digest, threads }));`;
  const args = ["-c", `ulimit ${limit}; exec "$0" "$@"`, process.execPath, "--input-type=module", "-e", program];
  return JSON.parse(execFileSync("/bin/sh", args, { encoding: "utf8" }));
}

testOnLinux("content is hashed although its thread cannot start", () => {
  const useUpDescriptors = `try { for (;;) openSync("/dev/null"); } catch {}`;
  expect(hashWithin("-n 1024", useUpDescriptors).digest).toBe(expected);
});

testOnLinux("no thread is started under ulimit -v, where it could end the process", () => {
  expect(hashWithin("-v 16000000")).toEqual({ digest: expected, threads: 0 });
});

testOnLinux("on two cores, a second thread starts only for a second algorithm", () => {
  const threadsFor = (...algorithms: string[]) => {
    const program = `
      import os from "node:os";
      import { syncBuiltinESMExports } from "node:module";
      os.availableParallelism = () => 2;
      syncBuiltinESMExports();
      const { streamingHash } = await import("${clone}/packages/platform/dist/index.js");
      let threads = 0;
      process.on("worker", () => (threads += 1));
      await Promise.all(${JSON.stringify(algorithms)}.map((name) => streamingHash(name, ${bytes})).map((hash) => hash.digest()));
      process.stdout.write(String(threads));`;
    return Number(execFileSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" }));
  };
  expect([threadsFor("sha256", "sha256", "sha256"), threadsFor("sha256", "md5", "md5")]).toEqual([1, 2]);
});
