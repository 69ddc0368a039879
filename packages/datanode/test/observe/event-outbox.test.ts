import { beforeEach, describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { Severity } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { EventOutbox } from "../../src/observe/event-outbox.js";

let clock: VirtualClock;
let events: EventOutbox;

beforeEach(() => {
  clock = new VirtualClock();
  events = new EventOutbox({ clock, log: silentLog });
});

function notice(count: number): void {
  for (let index = 0; index < count; index += 1) events.notice("scrub.started", `pass ${index}`, { bytes: index });
}

describe("event outbox", () => {
  test("includes events in every heartbeat until they are acknowledged", () => {
    notice(3);
    expect(events.due().map(({ sequence }) => sequence)).toEqual([1, 2, 3]);
    expect(events.delivered(2)).toBe(true);
    expect(events.due()).toMatchObject([
      { sequence: 3, kind: "scrub.started", severity: Severity.SEVERITY_INFO, message: "pass 2" },
    ]);
    expect(events.due()[0]?.fields).toEqual(new Map([["bytes", "2"]]));
    expect(events.delivered(3)).toBe(false);
    expect(events.due()).toEqual([]);
  });

  test("ignores repeated or unknown acknowledgements", () => {
    notice(2);
    expect(events.delivered(0)).toBe(false);
    expect(events.undelivered).toBe(2);
    events.delivered(1000);
    notice(1);
    expect(events.due().map(({ sequence }) => sequence)).toEqual([3]);
  });

  test("limits events per heartbeat and in total, dropping the oldest", () => {
    notice(300);
    expect(events.undelivered).toBe(256);
    expect(events.due()).toHaveLength(32);
    expect(events.due()[0]?.sequence).toBe(45);
    expect(events.counts.get("scrub.started")).toBe(300);
  });

  test("allDelivered resolves on delivery or after the timeout", async () => {
    await events.allDelivered(500);
    notice(2);
    const outcomes: string[] = [];
    const first = events.allDelivered(500).then(() => outcomes.push("delivered"));
    await clock.advance(100);
    expect(outcomes).toEqual([]);
    events.delivered(2);
    await first;
    notice(1);
    const second = events.allDelivered(500).then(() => outcomes.push("waited"));
    await clock.advance(500);
    await second;
    expect(outcomes).toEqual(["delivered", "waited"]);
  });
});
