import { expect } from "@jest/globals";
import { testIf } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { whyNoNamespaces } from "../../src/nemesis/network/adapters/isolate.js";
import { passedIn, seed } from "../nemesis/program.js";

// CI checks that everything works in the end. The soak suite checks how soon, and so needs an idle machine.
const runs = isSoak
  ? [
      ["three machines with every fault", "--servers 3 --seconds 30"],
      // Two of them have no SuperNode.
      ["five machines with three faults", "--servers 5 --seconds 30 --faults off,cut-link,mtu"],
    ]
  : [["three machines with a cut link", "--brief --faults cut-link"]];

testIf(whyNoNamespaces() === undefined, "network namespaces and nftables").each(runs)(
  `%s serve files, buckets and keys, and doctor names the fault (seed ${seed})`,
  async (_, flags) => {
    expect(await passedIn(`network ${flags}`)).toEqual(expect.arrayContaining(["cut-link", "after cut-link", "end"]));
  },
  1_800_000,
);
