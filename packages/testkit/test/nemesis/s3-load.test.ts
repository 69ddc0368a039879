import { expect, test } from "@jest/globals";
import { checkLinearizable, machineClock, seededDraw } from "@quorumfs/workload-generator";
import { S3Api } from "../../src/nemesis/adapters/s3-api.js";
import { findViolations } from "../../src/nemesis/audit/violations.js";
import { History } from "../../src/nemesis/load/history.js";
import { LoadClient } from "../../src/nemesis/load/load-client.js";
import type { FromClient } from "../../src/nemesis/load/messages.js";
import { Samples } from "../../src/nemesis/load/samples.js";
import { type Defect, MemoryS3 } from "./memory-s3.js";

const small = Array.from({ length: 8 }, (_, index) => `files/small/${index}`);
const files = {
  small,
  big: ["files/big/0"],
  bigBytesMax: 200_001,
  narrowBucket: "narrow",
  directories: [{ name: "files/small/", files: small }],
};
const key = { accessKey: "load", secretKey: "secret" };

/** Runs the load of an S3 client until `isEnough`, checked every twenty operations, returns true. */
async function load(defect: Defect | undefined, isEnough: (history: History, samples: Samples) => boolean) {
  await using server = new MemoryS3(defect);
  const target = { api: "s3", gateways: [await server.listen()], key, authority: undefined } as const;
  const task = { target, name: "s3", seed: 1, operationsPerSecond: 1_000, files, timeoutMs: 60_000 };
  const [api, history, samples] = [new S3Api(target, seededDraw(1)), new History(), new Samples()];
  const send = async (message: FromClient) => {
    history.record(task.name, message);
    if (message.kind !== "ended") return;
    samples.add(message.sample);
    if (samples.all.length % 20 === 0 && (samples.all.length >= 5_000 || isEnough(history, samples))) running.stop();
  };
  const running = new LoadClient({ task, api, clock: machineClock(), send }).start();
  await running.ended;
  await api.close();
  return { history, samples };
}

/** The kinds of violation that a run would report. */
function verdictOf({ operations }: History): readonly string[] {
  const kinds = findViolations(operations, Infinity).map(({ kind }) => kind);
  return checkLinearizable(operations).ok ? kinds : [...kinds, "not-linearizable"];
}

test("a correct store that drops responses causes unknown outcomes but no violation", async () => {
  const kindsIn = (samples: Samples) => Object.keys(samples.answered("s3")).length;
  const { history, samples } = await load(undefined, ({ size }, soFar) => size > 300 && kindsIn(soFar) === 10);
  expect(verdictOf(history)).toEqual([]);
  expect([...samples.failures]).toEqual([]);
  expect(kindsIn(samples)).toBe(10);
  expect(history.operations.filter(({ outcome }) => outcome.kind === "unknown").length).toBeGreaterThan(5);
});

test.each<[Defect, string]>([
  ["serves an overwritten object", "stale"],
  ["lists an overwritten object", "stale"],
  ["leaves an object out of a listing", "stale"],
  ["damages a byte", "corrupt"],
  ["ignores If-Match", "double-winner"],
  ["ignores deletes", "resurrected"],
  ["drops a completed upload", "not-linearizable"],
  ["refuses a retry of a write that took effect", "not-linearizable"],
])("a store that %s is reported as %s", async (defect, kind) => {
  // The linearizability check is slow to explain a violation, so use the simpler rules where they suffice.
  const isFound = ({ operations }: History) =>
    kind === "not-linearizable"
      ? !checkLinearizable(operations).ok
      : findViolations(operations, Infinity).some((violation) => violation.kind === kind);
  const { history } = await load(defect, isFound);
  expect(verdictOf(history)).toEqual(expect.arrayContaining([kind, "not-linearizable"]));
});
