import { expect, test } from "@jest/globals";
import { s3UrlFor } from "../../src/api/s3-url.js";
import { isReachable } from "../../src/views/s3-reach.js";

// The gateway listens on port 9000 of the machine `box`, and the console on port 9001.
test.each([
  ["on the same machine", "http://127.0.0.1:9000", "http://localhost:9001", "::ffff:127.0.0.1", true],
  ["behind the same published port", "http://127.0.0.1:9000", "http://localhost:9001", "172.17.0.1", false],
  ["behind another published port", "http://127.0.0.1:9000", "http://127.0.0.1:19001", "127.0.0.1", false],
  ["on another machine", "http://127.0.0.1:9000", "http://nas.example:9001", "10.0.0.7", false],
  ["that uses the machine's name", "https://box:9000", "https://box:9001", "10.0.0.7", true],
  ["outside the container of that name", "https://box:9000", "https://localhost:9001", "172.17.0.1", false],
  ["behind a proxy", "https://box:9000", "https://console.example", "10.0.0.7", false],
  ["with a public name", "https://s3.example", "http://localhost:19001", "172.17.0.1", true],
  ["with a public port", "http://127.0.0.1:19000", "http://localhost:19001", "172.17.0.1", true],
  ["with localhost as the public name", "http://localhost:9000", "http://localhost:9001", "172.17.0.1", true],
])("a browser %s reaches %s from %s, %s: %s", (_where, url, origin, remoteAddress, expected) => {
  const arrival = { origin, localPort: 9001, remoteAddress };
  expect(isReachable({ url, address: "box:9000" }, ["127.0.0.1:7001"], arrival)).toBe(expected);
});

test.each([
  [true, "http://127.0.0.1:9000", "10.0.0.11", "http://10.0.0.11:9000"],
  [false, "http://127.0.0.1:9000", "10.0.0.11", "http://127.0.0.1:9000"],
  [true, "https://s3.example", "10.0.0.11", "https://s3.example"],
])(
  "of a gateway on all addresses (%s) with the URL %s, a browser that came by %s is told %s",
  (listensEverywhere, url, host, expected) => {
    expect(s3UrlFor({ listensEverywhere, url }, host)).toBe(expected);
  },
);
