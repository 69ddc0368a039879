import { expect, test } from "@jest/globals";
import { charterOf, chooseSuperNodes } from "../src/super-node-choice.js";

/** A machine's zone is the first letter of its name. */
function found(list: string, { replicas = 3 } = {}) {
  const peers = list.split(" ");
  const [self, ...others] = peers.map((address) => ({ address, peers, zone: address[0] }));
  return charterOf(self, others, replicas);
}

const racks = "a1 a2 a3 b1 b2 b3 c1 c2 c3";

test.each([
  ["a new cluster spreads them over its zones", found(racks), racks, undefined, "a1 b1 c1"],
  ["five replicas get five", found(racks, { replicas: 5 }), racks, undefined, "a1 b1 c1 a2 b2"],
  ["--supernodes overrules that", found(racks, { replicas: 5 }), racks, 3, "a1 b1 c1"],
  ["two more are spread too", found(racks), racks, 5, "a1 b1 c1 a2 b2"],
  ["one zone has them on its first peers", found("a1 a2 a3 a4"), "a1 a2 a3 a4", undefined, "a1 a2 a3"],
  ["a cluster without a charter keeps its first peers", undefined, racks, undefined, "a1 a2 a3"],
  ["added and removed machines move none", found(racks), "a1 a3 b1 b3 c1 c2 c3 d1 d2 d3", undefined, "a1 b1 c1"],
  [
    "a machine in the place of another gets its SuperNode",
    found(racks),
    racks.replace("b1", "x"),
    undefined,
    "a1 x c1",
  ],
  ["that of a removed machine stays in its zone", found(racks), racks.replace("b1 ", ""), undefined, "a1 b2 c1"],
  ["an operator who reorders --peers chooses", found(racks), "a2 b2 c2 a1 a3 b1 b3 c1 c3", undefined, "a2 b2 c2"],
])("SuperNodes: %s", (_name, charter, peers, given, expected) => {
  expect(chooseSuperNodes(peers.split(" "), charter, given).join(" ")).toBe(expected);
});
