/** A single machine, of which a client reaches only one port. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { noop, silentLog, splitAddress } from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { knownAuthority } from "@quorumfs/security";
import { localPorts, patienceMs, startCluster } from "@quorumfs/test-support";
import { testOnLinux } from "@quorumfs/test-support/needs";

const content = randomBytes(5_000_000);
let machine, operator, closedAddress: string;

beforeAll(async () => {
  machine = await startCluster({ kind: "machine" });
  closedAddress = `127.0.0.1:${await localPorts(1)}`;
  operator = await machine.client(undefined, { timeoutMs: patienceMs });
  await operator.buckets.create("docs");
}, 300_000);

afterAll(() => machine.close());

/** A client for which all other addresses are closed. */
function reaching(endpoint: string, login) {
  const real = grpcNetwork({ log: silentLog, tls: knownAuthority(login.authority) });
  const network = {
    ...real,
    connect: (options) => real.connect(options.address === endpoint ? options : { ...options, address: closedAddress }),
  };
  return connect({ endpoints: [endpoint], login, network, timeoutMs: patienceMs });
}

test("files travel through the SuperNode's port if the DataNode's is closed", async () => {
  await using fs = await reaching(machine.endpoints[0], await machine.login());
  await fs.put("docs/large", content);
  expect(content.equals((await fs.get("docs/large")).content)).toBe(true);
  await using other = await reaching(machine.endpoints[0], await machine.login());
  expect(await other.checkup.health()).toEqual([{ node: 1 }]);
});

// Other systems have only one loopback address.
testOnLinux("behind a mapped port, policies see where a call comes from", async () => {
  const mapping = createServer((outer) => {
    const inner = connectTcp({ ...splitAddress(machine.endpoints[0]), localAddress: "127.0.0.7" });
    outer.on("error", noop).pipe(inner.on("error", noop)).pipe(outer);
  }).listen(0, "127.0.0.1");
  await once(mapping, "listening");
  const Statement = ["127.0.0.7", "127.0.0.1"].map((address) => ({
    Effect: "Allow",
    Action: "s3:*",
    Resource: `arn:aws:s3:::docs/${address}`,
    Condition: { IpAddress: { "aws:SourceIp": address } },
  }));
  await operator.access.setPolicy("by-address", JSON.stringify({ Statement }));
  const key = await operator.keys.create("app", { allow: [], policies: ["by-address"] });
  try {
    await using fs = await reaching(`127.0.0.1:${(mapping.address() as AddressInfo).port}`, await machine.login(key));
    await fs.put("docs/127.0.0.7", content);
    expect(content.equals((await fs.get("docs/127.0.0.7")).content)).toBe(true);
    await expect(fs.put("docs/127.0.0.1", "")).rejects.toMatchObject({ code: "permission_denied" });
  } finally {
    mapping.close();
  }
});
