import { expect, test } from "@jest/globals";
import { tlsSettingFor } from "../src/authority/tls-setting.js";

const onNetwork = { flag: "auto", insecure: false, isLoopback: false, isNewCluster: false, remembered: undefined };

test.each([
  [{ isNewCluster: true }, "required"],
  [{ remembered: "required" }, "required"],
  [{ flag: "required" }, "required"],
  [{ insecure: true }, "off"],
  [{ insecure: true, flag: "optional" }, "optional"],
  [{ isLoopback: true }, "off"],
  [{ isLoopback: true, flag: "optional" }, "optional"],
])("a SuperNode with %j starts with TLS %s", (facts, setting) => {
  expect(tlsSettingFor({ ...onNetwork, ...facts })).toBe(setting);
});

test.each([
  {},
  { remembered: "off" },
  { remembered: "optional" },
  { flag: "optional" },
  { flag: "off", remembered: "required" },
  { flag: "off", isNewCluster: true },
])("with %j, only --insecure lets the network in", (facts) => {
  expect(() => tlsSettingFor({ ...onNetwork, ...facts })).toThrow(/--insecure/);
});
