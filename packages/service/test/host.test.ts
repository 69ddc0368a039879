import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { guestOf } from "../src/process/guest.js";
import { hostRole } from "../src/process/host.js";

const failure = new QuorumError({ code: "corrupt", message: "a bad disk" });

/** A role whose thread or process exits only when the test says so. Orders are lost until `load` is called. */
function hosted(launch = {}, { isThread = false } = {}) {
  const clock = new VirtualClock();
  const events: string[] = [];
  let toHost, toGuest, exit;
  const carrier = {
    pid: isThread ? undefined : 1,
    exited: new Promise((resolve) => (exit = () => resolve(QuorumError.from("it exited")))),
    send: (order) => toGuest?.(order),
    listen: (listener) => (toHost = listener),
    kill: () => events.push(`killed at ${clock.nowMs()}`),
  };
  const onHang = (reason) => events.push(`left behind at ${clock.nowMs()}: ${reason}`);
  const role = hostRole(carrier, { values: Promise.resolve({ port: 1 }), ...launch }, { clock, onHang });
  const load = () => guestOf({ send: toHost, listen: (listener) => (toGuest = listener) });
  return { role, load, exit, clock, events };
}

test("a role gets its settings and its answer, and the host learns that it serves and has left", async () => {
  const { role, load, exit, clock, events } = hosted({ slot: 2, admit: async (facts) => `${facts} is fine` });
  const guest = load();
  expect(await guest.start).toMatchObject({ values: { port: 1 }, slot: 2 });
  expect(await guest.admit("a")).toBe("a is fine");
  guest.reportReady("n1:1");
  expect(await role.ready).toBe("n1:1");
  guest.reportEnding("left");
  exit();
  expect(await role.exited).toBe("left");
  await clock.advance(60_000);
  expect(events).toEqual([]);
});

test("a role whose settings fail before it listens is still stopped, and ends with that reason", async () => {
  const { role, load, exit, clock } = hosted({ values: Promise.reject(failure) });
  await clock.quiet();
  await load().stop;
  exit();
  await expect(role.ready).rejects.toThrow("a bad disk");
});

test("a failed process that does not exit is killed, and then left behind", async () => {
  const { role, load, clock, events } = hosted();
  load().reportEnding(failure);
  await clock.advance(60_000);
  expect(events).toEqual(["killed at 16000", "left behind at 17000: a bad disk"]);
  await role.stop();
});

test("a failed thread is not killed, since that would end its host", async () => {
  const { load, clock, events } = hosted({}, { isThread: true });
  load().reportEnding(failure);
  await clock.advance(60_000);
  expect(events).toEqual([]);
});
