import { describe, expect, test } from "@jest/globals";
import { inlineBytesMax, type ReplicaRequest, type Value } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { manifestAgeMaxMsDefault } from "../../../src/store/records/fresh-value.js";
import { accept, ask, ballot, openReplica, prepare, read, tombstoneOf, valueOf } from "../../vote/replica/fixture.js";

const clock = new VirtualClock();

/** A manifest that was made `ageMs` ago by this replica's clock. */
function manifestOf(counter: number, ageMs: number): Value {
  const content = { kind: "manifest", bytes: Buffer.from("a manifest") } as const;
  return { ...valueOf(counter), size: inlineBytesMax + 1, content, modifiedAtMs: clock.wallMs() - ageMs };
}

function fresh(value: Value): ReplicaRequest {
  return accept(value.version.counter, value, ballot(value.version.counter + 1));
}

describe("a replica whose disk is nearly full", () => {
  let full = true;
  const open = () => openReplica(new MemoryDisk(), { clock, isFull: () => full }).replica;

  test("refuses new content, but accepts the manifest of chunks that are stored", async () => {
    const replica = open();
    full = true;
    expect(await ask(replica, "a", fresh(valueOf(5)))).toMatchObject({ kind: "refused", code: "resource_exhausted" });
    expect(await ask(replica, "b", fresh(manifestOf(5, 0)))).toEqual({ kind: "ok" });
    expect(await ask(replica, "a", read)).toMatchObject({ accepted: { counter: 0 } });
  });

  test("accepts deletes, promises, and repeated votes for existing values", async () => {
    const replica = open();
    full = true;
    expect(await ask(replica, "a", prepare(5))).toMatchObject({ kind: "state" });
    expect(await ask(replica, "a", fresh(tombstoneOf(5)))).toEqual({ kind: "ok" });
    expect(await ask(replica, "b", accept(5, valueOf(5)))).toEqual({ kind: "ok" });
    expect(await ask(replica, "c", accept(6, valueOf(5), ballot(7)))).toEqual({ kind: "ok" });
  });

  test("accepts new values again once there is space, without a restart", async () => {
    const replica = open();
    full = false;
    expect(await ask(replica, "a", fresh(valueOf(5)))).toEqual({ kind: "ok" });
  });
});

describe("a manifest whose coordinator was paused for a long time", () => {
  const open = () => openReplica(new MemoryDisk(), { clock }).replica;

  test("is refused when it is more than twelve hours old by this replica's clock", async () => {
    const reply = await ask(open(), "a", fresh(manifestOf(5, manifestAgeMaxMsDefault + 1)));
    expect(reply).toMatchObject({ kind: "refused", code: "unavailable" });
  });

  test("is as old as its mutation if it keeps an earlier modification time", async () => {
    const request = fresh(manifestOf(5, manifestAgeMaxMsDefault + 1));
    const proposedAgo = (ms: number) => ask(open(), "a", { ...request, proposedAtMs: clock.wallMs() - ms });
    expect(await proposedAgo(0)).toEqual({ kind: "ok" });
    expect(await proposedAgo(manifestAgeMaxMsDefault + 1)).toMatchObject({ kind: "refused" });
  });

  test("is accepted when it is within the age limit", async () => {
    expect(await ask(open(), "a", fresh(manifestOf(5, manifestAgeMaxMsDefault)))).toEqual({ kind: "ok" });
  });

  test("is accepted at any age in a repeated vote for an existing value", async () => {
    const old = manifestOf(5, manifestAgeMaxMsDefault + 1);
    expect(await ask(open(), "a", accept(5, old))).toEqual({ kind: "ok" });
    expect(await ask(open(), "a", accept(6, old, ballot(7)))).toEqual({ kind: "ok" });
  });

  test("the age limit does not apply to inline content, which has no chunks", async () => {
    const old = { ...valueOf(5), modifiedAtMs: 0 };
    expect(await ask(open(), "a", fresh(old))).toEqual({ kind: "ok" });
  });
});
