import { expect, jest, test } from "@jest/globals";
import { bench, cluster, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

test.each([
  ["small files", 1, "", {}, 64],
  ["larger files", 200_000, "", {}, 16],
  ["small files with --parallel", 1, " --parallel 16", {}, 16],
  ["small files with QUORUMFS_PARALLEL", 1, "", { environment: { QUORUMFS_PARALLEL: "2" } }, 2],
  ["small files under a low limit on open files", 1, "", { filesMax: 100 }, 16],
])("how many run at once: %s", async (_, size, flags, options, expected) => {
  const count = expected + 1;
  await bench.write(Object.fromEntries(Array.from({ length: count }, (_, at) => [`site/${at}`, "x".repeat(size)])));
  const put = cluster.put.bind(cluster);
  let [running, runningMax] = [0, 0];
  const { promise: full, resolve: onFull } = Promise.withResolvers<void>();
  jest.spyOn(cluster, "put").mockImplementation(async (...args) => {
    runningMax = Math.max(runningMax, (running += 1));
    if (running === expected) setTimeout(onFull, 20);
    await full;
    return put(...args).finally(() => (running -= 1));
  });
  expect(await run(`sync ~/site files/www${flags}`, options)).toMatchObject({ code: 0, err: "" });
  expect(runningMax).toBe(expected);
});
