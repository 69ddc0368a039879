import { expect, test } from "@jest/globals";
import { parseIpRange } from "@quorumfs/core";
import { RequestOrigin } from "../../src/auth/origin.js";

test.each([
  ["no proxy is trusted", [], "::ffff:10.0.0.1", "192.0.2.1", ["10.0.0.1", false]],
  ["the peer is not the proxy", ["10.0.0.0/8"], "198.51.100.1", "192.0.2.1", ["198.51.100.1", false]],
  ["the client claims an address", ["10.0.0.0/8"], "10.0.0.1", "10.9.9.9, 192.0.2.1", ["192.0.2.1", true]],
  ["there are two proxies", ["10.0.0.0/8"], "::ffff:10.0.0.1", "[2001:db8::1]:443, 10.0.0.2", ["2001:db8::1", true]],
  ["the proxy has no address for its client", ["10.0.0.0/8"], "10.0.0.1", "unknown", [undefined, true]],
])("if %s, conditions see the last address that can be believed", (_, proxies, remoteAddress, forwarded, seen) => {
  const headers = { "x-forwarded-for": forwarded, "x-forwarded-proto": "https" };
  const origin = new RequestOrigin({ socket: { remoteAddress }, headers }, proxies.map(parseIpRange));
  expect([origin.address, origin.isEncrypted]).toEqual(seen);
});
