import { expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { EventStream } from "../support/event-stream.js";

test("retries that the SDK makes by itself stay out of the error chart", async () => {
  await using cluster = await startCluster({ nodes: 1, console: true });
  const writer = await cluster.client();
  for (let index = 0; index < 20; index += 1) await writer.put("files/busy", "x");
  // After a restart the node remembers only the last few writes. A client that has seen none of them has to retry.
  await cluster.restart(1);
  const stranger = await cluster.client();
  await stranger.put("files/other", "x");
  await using tab = await EventStream.open(cluster.consoleUrl ?? "");
  const isHeard = () => tab.all("sample").filter(({ nodes }) => nodes[0]?.traffic).length >= 2;
  await cluster.waitUntil("the node reports its activity", isHeard);

  await stranger.delete("files/busy");

  const deletes = () => tab.all("sample").flatMap(({ kinds }) => kinds.delete ?? []);
  await cluster.waitUntil("it is counted", () => deletes().some((second) => second.answeredPerSecond > 0));
  expect(deletes().filter(({ errorsPerSecond }) => errorsPerSecond > 0)).toEqual([]);
});
