import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, test } from "@jest/globals";
import { patienceMs, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";

test("site replicate names the DataNode that the other site cannot reach, and registers nothing", async () => {
  await using firewall = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(firewall, "listening");
  const blocked = `127.0.0.1:${(firewall.address() as AddressInfo).port}`;
  await using main = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  // A node that is down is not reported, so a busy machine must not make it seem so.
  const patient = { partitions: 8, suspectAfterMs: 60_000, downAfterMs: 600_000, deadAfterMs: 0 };
  await using backup = await startCluster({ nodes: 1, superNode: patient });
  await using machine = await startCluster({ kind: "manual" });
  const ports = ["--port", "0", "--metrics-port", "off"];
  await machine.launch(2, ["--supernode", backup.endpoints[0], "--advertise", blocked, ...ports]);
  const [a, b] = [await main.client(), await backup.client()];
  await backup.waitUntil("the node has joined", async () =>
    (await b.nodes()).some(({ address, state }) => address === blocked && state === "up"),
  );
  const environment = { XDG_CONFIG_HOME: machine.directory, QUORUMFS_TIMEOUT: `${patienceMs}ms` };
  const quorumfs = (line) => runInProcess(line.split(" "), environment);
  for (const [name, { endpoints }] of Object.entries({ main, backup }))
    await quorumfs(`context add ${name} ${endpoints[0]}`);

  // Only the way back is blocked: the copy could read its source.
  const { stderr } = await quorumfs("site replicate files backup --context main");
  expect(stderr).toMatch(new RegExp(`site main cannot reach DataNodes of site backup .*${blocked}.*open these ports`));
  for (const client of [a, b]) expect(await client.sites.status()).toMatchObject({ sites: [], buckets: [] });
});
