import { afterEach, describe, expect, test } from "@jest/globals";
import { keepAlive, type PingedSession } from "../../src/adapters/keep-alive.js";
import { channelOptionsFor, keepAliveTimeoutMsOf, serverOptions } from "../../src/adapters/limits.js";
import { deferred } from "../support/deferred.js";

const times = { everyMs: 5, timeoutMs: 20 };
let stop: () => void = () => undefined;

afterEach(() => stop());

/** A session whose pings are never answered. */
function unanswered(socket: { readonly bytesRead: number }): { session: PingedSession; ended: Promise<Error> } {
  const { promise: ended, resolve } = deferred<Error>();
  const session = { connecting: false, destroyed: false, socket, ping: () => true, destroy: resolve };
  return { session, ended };
}

describe("keepalive", () => {
  test("drops a silent peer", async () => {
    const { session, ended } = unanswered({ bytesRead: 0 });
    stop = keepAlive(session, times);
    expect((await ended).message).toBe("no answer to a ping");
  });

  test("keeps a peer that sends data, however late its ping reply, until it falls silent", async () => {
    let looks = 0;
    const socket = {
      get bytesRead() {
        looks += 1;
        return Math.min(looks, 10);
      },
    };
    const { session, ended } = unanswered(socket);
    stop = keepAlive(session, times);
    await ended;
    expect(looks).toBe(11);
  });

  test("a ping may take a minute on channels for bulk data and at servers, but only 3 s on channels for votes", () => {
    expect(keepAliveTimeoutMsOf("votes")).toBe(3_000);
    expect(keepAliveTimeoutMsOf("bulk")).toBeGreaterThanOrEqual(60_000);
    expect(channelOptionsFor({ purpose: "votes" })["grpc.keepalive_timeout_ms"]).toBe(3_000);
    expect(channelOptionsFor({ purpose: "bulk" })["grpc.keepalive_timeout_ms"]).toBeGreaterThanOrEqual(60_000);
    expect(serverOptions["grpc.keepalive_timeout_ms"]).toBeGreaterThanOrEqual(60_000);
  });
});
