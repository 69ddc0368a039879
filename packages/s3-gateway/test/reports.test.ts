import { expect, it } from "@jest/globals";
import { gatewayIdentity } from "../src/reports.js";

it.each([
  [undefined, ""],
  [["10.0.0.1"], "true"],
])("a gateway tells the doctor whether it is behind a proxy: %j", (trustedProxies, reported) => {
  const config = { host: "n1", domains: [], trustedProxies };
  const { settings } = gatewayIdentity(config, { port: 9000, hasTls: true, names: [] });
  expect(settings["trusted-proxy"]).toBe(reported);
});
