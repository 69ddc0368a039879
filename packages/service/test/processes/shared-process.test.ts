import { spawnSync } from "node:child_process";
import { expect, test } from "@jest/globals";

const built = (path: string) => JSON.stringify(new URL(`../../../${path}`, import.meta.url));

/** Starts and stops a service in a process of its own, since one that fails to close ends its process. */
function stepsOfStop(closeStore: string): string {
  const program = `
    import { systemClock } from ${built("platform/dist/index.js")};
    import { hostHere } from ${built("service/dist/process/adapters/shared-process.js")};
    const start = async (_config, _mayServe, { cleanup, locks }) => {
      locks.defer(() => console.log("unlocked"));
      cleanup.defer(() => console.log("log closed"));
      cleanup.defer(() => ${closeStore});
      return { ready: "" };
    };
    const service = hostHere({ name: "test", settings: {}, configOf: () => ({}), start }, { values: {} }, systemClock());
    await service.ready;
    await service.stop();
    process.exit();`;
  return spawnSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" }).stdout;
}

test("a service's lock is released last, and not at all if its store cannot be closed", () => {
  expect(stepsOfStop("console.log('store closed')")).toBe("store closed\nlog closed\nunlocked\n");
  expect(stepsOfStop("Promise.reject(new Error('the disk fails'))")).toBe("log closed\n");
});
