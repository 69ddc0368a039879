import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { judgeRoom } from "../src/room.js";

/** Has room for 1000 bytes as copies, and for 2000 in the bucket `coded`. */
const cluster = {
  buckets: {
    list: async () => [{ name: "plain" }, { name: "coded", store: { scheme: "2+1" } }],
    async planStore(name, { scheme }) {
      if (name === "hidden") throw new QuorumError({ code: "permission_denied", message: "not allowed" });
      if (scheme === "8+3") throw new QuorumError({ code: "precondition_failed", message: "too few DataNodes" });
      return { after: { roomBytes: name === "coded" || scheme === "2+1" ? 2000 : 1000 }, copiesRoomBytes: 1000 };
    },
  },
};

test.each([
  [{ plain: 600, new: 400 }, undefined, / fit: /],
  [{ plain: 600, new: 401 }, "content", /do not fit/],
  [{ plain: 500, coded: 1000 }, undefined, /fit, but not as the copies/],
  [{ plain: 500, coded: 1002 }, "content", /do not fit/],
  [{ hidden: 1 }, undefined, /cannot tell/],
])("all buckets share the room: %j", async (sizes, part, message) => {
  const planned = Object.entries(sizes).map(([bucket, bytes]) => ({ bucket, bytes }));
  const verdict = await judgeRoom(cluster, planned, {});
  expect([verdict.part, verdict.message]).toEqual([part, expect.stringMatching(message)]);
});

test.each([
  ["2+1", undefined],
  ["8+3", "content"],
])("a new bucket counts with the scheme %s only if the cluster can give it that", async (scheme, part) => {
  expect((await judgeRoom(cluster, [{ bucket: "new", bytes: 1500, scheme }], {})).part).toBe(part);
});
