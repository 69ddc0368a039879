import { describe, expect, it } from "@jest/globals";
import { addressOf, parseEndpoint, splitAddress } from "../src/index.js";

describe("address", () => {
  it.each([
    ["127.0.0.1", "127.0.0.1:7000"],
    ["node-1", "node-1:7000"],
    ["::1", "[::1]:7000"],
    ["[::1]", "[::1]:7000"],
  ])("adds the port to host %s", (host, address) => {
    expect(addressOf(host, 7000)).toBe(address);
  });

  it.each([
    ["node-1:7000", "node-1"],
    ["[::1]:7000", "::1"],
    ["dns:7000", "dns"],
    ["dns:node-1:7000", "node-1"],
    ["dns:///node-1:7000", "node-1"],
    ["dns://127.0.0.53:53/node-1:7000", "node-1"],
    ["ipv4:127.0.0.1:7000", "127.0.0.1"],
    ["ipv6:[::1]:7000", "::1"],
  ])("finds the host of %s", (address, host) => {
    expect(splitAddress(address)).toEqual({ host, port: 7000 });
  });
});

describe("endpoint", () => {
  it.each([
    ["node-1:7000", "node-1:7000"],
    ["[::1]:7000", "[::1]:7000"],
    ["http://node-1:7000", "node-1:7000"],
    ["http://[::1]:7000/", "[::1]:7000"],
    ["dns:///node-1:7000", "dns:///node-1:7000"],
  ])("parses %s", (text, address) => {
    expect(parseEndpoint(text)).toBe(address);
  });

  it.each(["node-1", "node-1:0", ":7000", "::1:7000", "https://node-1:7000", "http://node-1", "http://node-1:7000/x"])(
    "rejects %s, and gives an example",
    (text) => {
      expect(() => parseEndpoint(text)).toThrow("is not HOST:PORT, for example 127.0.0.1:7000 or [::1]:7000");
    },
  );
});
