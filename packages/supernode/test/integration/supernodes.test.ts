import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { expect, test } from "@jest/globals";
import { connect, type QuorumFs } from "@quorumfs/client";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { startCluster } from "@quorumfs/test-support";

async function oldestSample(client: QuorumFs): Promise<unknown> {
  for await (const { at } of client.activity({ historySeconds: 900 })) return at;
  return undefined;
}

test("the control state survives growing from one SuperNode to three, a dead leader, and a restart of all", async () => {
  const directory = await temporaryDirectory("quorumfs-supernodes-");
  await using _removal = { [Symbol.asyncDispose]: () => directory.remove() };
  const options = { nodes: 1, dataDir: directory.path };
  // Together, these reports exceed one page when the control state is copied.
  const reports = ["a", "b", "c"].map((letter) => letter.repeat(200_000));
  const stateOf = async (client: QuorumFs) => ({
    keys: await client.keys.list(),
    reports: await client.workloadReports.list(),
    event: (await client.events({ kinds: ["key.created"] })).events,
    sample: await oldestSample(client),
    files: (await client.state({ bucket: "files" }).totals()).files,
  });

  await using single = await startCluster(options);
  const first = await single.client();
  await first.put("files/a", "a");
  await first.keys.create("ci", { allow: ["read:files"] });
  for (const report of reports) await first.workloadReports.save(report);
  const state = await stateOf(first);
  expect(state).toMatchObject({ reports: reports.toReversed(), event: [{ kind: "key.created" }], files: 1 });
  await single.close();

  await using three = await startCluster({ ...options, superNodes: 3 });
  await using client = await connect({ endpoints: three.endpoints.slice(0, 1) });
  await three.kill(await three.leader());
  await three.ready(60_000);
  await client.buckets.create("later");
  expect(await stateOf(client)).toEqual(state);
  const listed = await client.superNodes.list();
  expect(listed.map(({ role, state }) => `${role} ${state}`).sort()).toEqual(["voter down", "voter up", "voter up"]);
  const leader = listed.find((one) => one.leader)?.address ?? "";
  await expect(client.superNodes.remove(leader)).rejects.toMatchObject({ code: "precondition_failed" });
  await expect(client.superNodes.add("127.0.0.1:1")).rejects.toMatchObject({ code: "not_found" });
  await three.close();

  await expect(startCluster(options)).rejects.toThrow("holds a cluster of 3 SuperNodes");
  await using again = await startCluster({ ...options, superNodes: 3 });
  const last = await again.client();
  expect(await stateOf(last)).toEqual(state);
  expect(await last.buckets.info("later")).toMatchObject({ name: "later" });
});

// The fixture is the store of a second SuperNode, which became the only member when the other two were removed.
test("a SuperNode opens the saved store of a group member with all its state", async () => {
  const directory = await temporaryDirectory("quorumfs-supernodes-");
  await using _removal = { [Symbol.asyncDispose]: () => directory.remove() };
  execFileSync("tar", ["-xzf", fileURLToPath(new URL("group-member.tar.gz", import.meta.url)), "-C", directory.path]);
  await using cluster = await startCluster({ nodes: 1, initiallyStopped: [1], dataDir: directory.path });
  const client = await cluster.client();
  expect(await client.superNodes.list()).toEqual([
    { address: cluster.endpoints[0], leader: true, role: "voter", state: "up" },
  ]);
  expect((await client.buckets.list()).map(({ name }) => name)).toEqual(["files", "sample"]);
  expect(await client.workloadReports.list()).toEqual(["sample"]);
  expect((await client.events({ kinds: ["supernode.joined"] })).events).toHaveLength(2);
});

test("connect skips an endpoint that accepts connections and never answers", async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on("error", () => undefined))).listen(0, "127.0.0.1");
  await once(silent, "listening");
  try {
    const endpoints = [`127.0.0.1:${(silent.address() as AddressInfo).port}`, ...cluster.endpoints];
    await using client = await connect({ endpoints });
    expect(await client.buckets.create("found")).toMatchObject({ name: "found" });
  } finally {
    for (const socket of sockets) socket.destroy();
    silent.close();
  }
});
