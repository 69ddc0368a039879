import { describe, expect, test } from "@jest/globals";
import { exitCodeOf } from "@quorumfs/core";
import { bindError } from "../../src/adapters/bind-error.js";

const restartable = 5;

describe("a server that cannot listen", () => {
  test.each([
    ["the network is not up yet", "EADDRNOTAVAIL", restartable],
    ["the name cannot be resolved yet", "ENOTFOUND", restartable],
    ["the name server does not answer yet", "EAI_AGAIN", restartable],
    ["the port is in use", "EADDRINUSE", restartable],
    ["the port is privileged", "EACCES", 8],
  ])("%s (%s): exit code %i", (_why, code, exitCode) => {
    const cause = Object.assign(new Error(`listen ${code}`), { code });
    expect(exitCodeOf(bindError(cause, "node-1", 7001).code)).toBe(exitCode);
  });
});
