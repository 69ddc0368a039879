import { describe, expect, test } from "@jest/globals";
import { consoleConfig, type ConsoleFlags, consoleSettings } from "../src/supernode/console-settings.js";

const token = "a-token-of-some-length";
const flags: ConsoleFlags = {
  host: "127.0.0.1",
  port: "7080",
  token: undefined,
  tokenFile: undefined,
  names: [],
  certificate: undefined,
  key: undefined,
};

describe("console settings", () => {
  test("accept a port number, 0 for any port, and off", () => {
    expect(consoleSettings(flags)).toMatchObject({ host: "127.0.0.1", port: 7080, token: undefined });
    expect(consoleSettings({ ...flags, port: "0" })?.port).toBe(0);
    expect(consoleSettings({ ...flags, port: "off" })).toBeUndefined();
  });

  test("take the token from a flag or a file, and never serialize it", () => {
    for (const given of [{ token }, { tokenFile: `${token}\n` }]) {
      const settings = consoleSettings({ ...flags, ...given, host: "0.0.0.0" });
      expect(settings && consoleConfig(settings).token).toBe(token);
      expect(JSON.stringify(settings)).not.toContain(token);
    }
  });

  test.each([
    [{ port: "x" }],
    [{ port: "70000" }],
    [{ port: "-1" }],
    [{ token: "short" }],
    [{ tokenFile: "" }],
    [{ token, tokenFile: token }],
    [{ certificate: "fullchain.pem" }],
    [{ key: "privkey.pem" }],
  ])("reject %j", (wrong) => {
    const expected = expect.objectContaining({ code: "invalid_argument" });
    expect(() => consoleSettings({ ...flags, ...wrong })).toThrow(expected);
  });
});
