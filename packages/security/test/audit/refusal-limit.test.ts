import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { RefusalLimit } from "../../src/index.js";

test("logs 60 anonymous refusals a minute and only counts the rest, but still logs those of a key", async () => {
  const clock = new VirtualClock();
  const omitted: unknown[] = [];
  const limit = new RefusalLimit(clock, (one) => omitted.push(one));
  const refusal = { key: "", bucket: "builds", path: "x".repeat(5000) };
  const admitted = Array.from({ length: 1000 }, () => limit.admit(refusal)).filter((path) => path !== undefined);
  expect(admitted).toEqual(Array.from({ length: 60 }, () => "x".repeat(256)));
  expect(limit.admit({ ...refusal, key: "ci" })).toHaveLength(1024);
  await clock.advance(60_000);
  expect(omitted).toEqual([{ bucket: "builds", key: "", count: 940 }]);
  expect(limit.admit(refusal)).toBeDefined();
});

test("the sessions of a key share its limit", () => {
  const limit = new RefusalLimit(new VirtualClock(), () => undefined);
  const paths = Array.from({ length: 100 }, (_, id) =>
    limit.admit({ key: `ci/job/ASIA${id}`, bucket: "b", path: "a" }),
  );
  expect(paths.filter(Boolean)).toHaveLength(60);
});
