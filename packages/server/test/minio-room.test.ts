import { expect, test } from "@jest/globals";
import { requireRoom, requireRoomForAccount } from "@quorumfs/test-support/supernode-internals";

test("the last 256 KiB of the room for keys are kept from callers of `mc admin` who may not operate", () => {
  const call = (freeBytes: number, caller = undefined) => ({
    keys: { state: { freeBytes: () => freeBytes, keys: new Map() } },
    caller,
    request: {},
  });
  for (const add of [(one) => requireRoom(one, "keys"), (one) => requireRoomForAccount(one, { name: "guest" })]) {
    expect(() => add(call(256 * 1024))).not.toThrow();
    expect(() => add(call(256 * 1024 - 1))).toThrow("kept for operators");
    expect(() => add(call(0, { kind: "trusted" }))).not.toThrow();
  }
});
