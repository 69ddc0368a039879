import { describe, expect, it } from "@jest/globals";
import type { CallContext } from "@quorumfs/core";
import { MaintenanceServiceService as service } from "@quorumfs/proto";
import { systemClock } from "@quorumfs/platform";
import { type Checkup, checkupRoutes } from "../../src/maintain/checkup-routes.js";

const context: CallContext = { peer: "test", identity: new Map(), signal: new AbortController().signal };
const clock = { ...systemClock(), wallMs: () => 1234 };

async function call(checkup: Checkup | undefined, path: string, request: unknown): Promise<unknown> {
  const route = checkupRoutes(checkup, clock, {}, () => undefined).find(({ method }) => method.path === path);
  if (route?.kind !== "unary") throw new Error(`there is no ${path}`);
  return route.handle(request, context);
}

function checkupOf(tookMs: readonly number[]) {
  const asked: number[] = [];
  const checkup: Checkup = {
    processFacts: () => ({ runtimeVersion: "v26.10.0", filesOpen: 5, filesMax: 100 }),
    diskProbe: {
      measure: async (files) => {
        asked.push(files);
        return tookMs;
      },
    },
  };
  return { asked, checkup };
}

describe("DescribeProcess", () => {
  it("returns the wall clock and facts about the process", async () => {
    const { checkup } = checkupOf([]);
    expect(await call(checkup, service.describeProcess.path, {})).toEqual({
      process: { wallMs: 1234, runtimeVersion: "v26.10.0", filesOpen: 5, filesMax: 100 },
    });
  });

  it("returns only the wall clock if the node has no process of its own", async () => {
    expect(await call(undefined, service.describeProcess.path, {})).toEqual({
      process: { wallMs: 1234, runtimeVersion: "", filesOpen: 0, filesMax: 0 },
    });
  });
});

describe("ProbeDisk", () => {
  it("probes 20 files by default and reports microseconds", async () => {
    const { asked, checkup } = checkupOf([0.5, 1.2345]);
    expect(await call(checkup, service.probeDisk.path, { files: 0 })).toEqual({ tookUs: [500, 1235] });
    await call(checkup, service.probeDisk.path, { files: 100 });
    expect(asked).toEqual([20, 100]);
  });

  it("refuses more than 100 files and writes nothing", async () => {
    const { asked, checkup } = checkupOf([]);
    await expect(call(checkup, service.probeDisk.path, { files: 101 })).rejects.toMatchObject({
      code: "invalid_argument",
    });
    expect(asked).toEqual([]);
  });

  it("fails as unavailable if there is no disk to measure", async () => {
    await expect(call(undefined, service.probeDisk.path, { files: 1 })).rejects.toMatchObject({ code: "unavailable" });
  });
});
