import { expect, test } from "@jest/globals";
import { channelOptionsFor } from "../../src/adapters/limits.js";

test("DNS is queried as often as reconnects are tried, so a node's new address is found", () => {
  const options = channelOptionsFor({ purpose: "control" });
  const retriedAfterMs = options["grpc.max_reconnect_backoff_ms"];
  expect(options["grpc.dns_min_time_between_resolutions_ms"]).toBeLessThanOrEqual(retriedAfterMs ?? 0);
});
