import { expect, test } from "@jest/globals";
import { displacedAddress } from "@quorumfs/core";
import { checkLinks } from "../../src/admin/links.js";

test("the address that a replaced store is left with is no link", async () => {
  const addresses = ["n1:7001", "n2:7001", displacedAddress(3)];
  const unary = async () => ({ links: addresses.map((address) => ({ address, state: "ok" })) });
  const view = {
    superNodeAddresses: [],
    nodes: new Map(addresses.map((address, index) => [index + 1, { id: index + 1, address }])),
  };
  const nodes = () => new Map([1, 2, 3].map((id) => [id, { channel: { unary } }]));
  const links = await checkLinks({ view, nodes, probePort: async () => "ok" }, {});
  expect(links).toHaveLength(6);
  expect(JSON.stringify(links)).not.toContain("invalid");
});
