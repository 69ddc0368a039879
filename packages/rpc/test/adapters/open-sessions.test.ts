import { EventEmitter } from "node:events";
import { expect, jest, test } from "@jest/globals";
import { OpenHttp2Sessions } from "../../src/adapters/http2-server.js";

function sessionFrom(remotePort) {
  return Object.assign(new EventEmitter(), { socket: { remoteAddress: "10.0.0.1", remotePort }, destroy: jest.fn() });
}

test("two sessions from one address and port are never open together, since their calls look alike", () => {
  const sessions = new OpenHttp2Sessions();
  const all = [sessionFrom(5000), sessionFrom(5001), sessionFrom(5000)];
  for (const session of all) sessions.add(session);
  expect(all.map(({ destroy }) => destroy.mock.calls.length)).toEqual([1, 0, 0]);
});
