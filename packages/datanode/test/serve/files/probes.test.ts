import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { FileRequest, FileServiceService, type SessionResponse } from "@quorumfs/proto";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
beforeEach(async () => {
  cluster = await SmallCluster.start();
});
afterEach(() => cluster.close());

/** Probes node 1. */
async function lastWriteAgoMs(): Promise<number | undefined> {
  const stream = cluster.files(0).channel.duplex(FileServiceService.session, {});
  const answer = new Promise<SessionResponse>((resolve) => stream.onMessage(resolve));
  stream.write({ requests: [FileRequest.fromPartial({ id: 1 })] });
  const { responses } = await answer;
  stream.cancel();
  return responses[0]?.lastWriteAgoMs;
}

test("a probe reports the time since the node's last completed write, ignoring reads", async () => {
  expect(await lastWriteAgoMs()).toBeUndefined();
  await cluster.files(0).put("a", "1");
  await cluster.clock.advance(40);
  await cluster.files(0).get("a");
  expect(await lastWriteAgoMs()).toBe(40);
});

test("a probe counts a write whose condition failed as completed", async () => {
  await cluster.files(1).put("a", "1");
  const refused = cluster.files(0).put("a", "2", { condition: { $case: "ifAbsent", value: true } });
  await expect(refused).rejects.toMatchObject({ code: "precondition_failed" });
  expect(await lastWriteAgoMs()).toBe(0);
});

test("a probe does not count a write that found no quorum as completed", async () => {
  cluster.holdVotesFrom(0);
  const failed = expect(cluster.files(0).put("a", "1")).rejects.toMatchObject({ code: "quorum_unavailable" });
  await cluster.clock.advance(1500);
  await failed;
  expect(await lastWriteAgoMs()).toBeUndefined();
});
