import { expect, it } from "@jest/globals";
import type { Explanation } from "@quorumfs/client";
import { explanationText } from "../../src/output/explanation-text.js";

it("an explanation shows the verdict, the votes, the reasons and the quorums needed", () => {
  const copy = {
    state: "good",
    promised: undefined,
    accepted: { counter: 7, node: 1, incarnation: 2 },
    committed: undefined,
    version: 7,
    size: 12,
    etag: "",
    modifiedAt: new Date(0),
    deleted: false,
    floor: 0,
    chunksWanted: 0,
    chunksHeld: 0,
  } as const;
  const explanation: Explanation = {
    name: "files/x",
    bucket: "files",
    path: "x",
    partition: 3,
    layout: 1,
    coordinator: 1,
    replicas: 3,
    readQuorum: 2,
    writeQuorum: 2,
    promiseQuorum: 2,
    durability: "fsync",
    joint: false,
    verdict: "found",
    version: {
      version: 7,
      ballot: copy.accepted,
      size: 12,
      etag: "",
      modifiedAt: new Date(0),
      deleted: false,
      chunks: 0,
    },
    votes: [
      { node: 1, address: "a:1", zone: "z", group: "current", counted: true, latencyMs: 0, copy, failure: undefined },
      {
        node: 2,
        address: "b:2",
        zone: "",
        group: "current",
        counted: false,
        latencyMs: 9,
        copy: undefined,
        failure: "refused",
      },
    ],
    reasons: ["Node 1 answered."],
    readNeeds: "A read needs 2 answers of 3.",
    writeNeeds: "A write needs 2 acknowledgements of 3.",
    chunkHolders: [],
  };
  const text = explanationText(explanation);
  expect(text).toContain(
    "files/x: version 7, 12 B, modified 1970-01-01 00:00:00Z\n  N=3 R=2 W=2, fsync; partition 3 of layout 1",
  );
  expect(text).toMatch(/1 +a:1 +z +yes +good +7 +12 B +7\.1\.2/);
  expect(text).toMatch(/2 +b:2 +- +no +no answer/);
  expect(text).toContain("   1. Node 1 answered.");
  expect(text).toContain("Write:  A write needs 2 acknowledgements of 3.");

  const holder = { address: "a:1", zone: "z", wanted: 4, shardsWanted: 3 };
  const chunkHolders = [
    { ...holder, node: 1, held: 3, shardsHeld: 2 },
    { ...holder, node: 2, held: 0, shardsHeld: 0, failure: "refused" },
  ];
  expect(explanationText({ ...explanation, chunkHolders })).toMatch(
    /COPIES +SHARDS +MISSING\n1 +a:1 +z +1 of 1 +2 of 3 +1\n2 +a:1 +z +\? of 1 +\? of 3 +refused/,
  );
});
