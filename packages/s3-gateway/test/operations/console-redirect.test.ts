import { expect, test } from "@jest/globals";
import { consoleRedirect } from "../../src/operations/console-redirect.js";

test.each([
  ["store.test:9000", { localPort: 9000 }, "http://store.test:9001/"],
  ["store.test", { localPort: 80 }, "http://store.test:9001/"],
  ["[::1]", { localPort: 443, encrypted: true }, "https://[::1]:9001/"],
  // These have come through a proxy, behind which the console's port is unknown.
  ["store.test", { localPort: 9000 }, undefined],
  ["store.test", { localPort: 443 }, undefined],
  ["store.test:8080", { localPort: 80 }, undefined],
  // These name no host.
  ["", { localPort: 80 }, undefined],
  ["other.test/path", { localPort: 80 }, undefined],
])("a browser that asks for the host %j at %j is sent to %s", async (host, socket, location) => {
  const head = { method: "GET", query: [], headers: { host, accept: "text/html", "user-agent": "Mozilla/5.0" } };
  const answer = await consoleRedirect({ exchange: { request: { socket } }, head }, ":9001")?.answer();
  expect(answer?.headers.Location).toBe(location);
});
