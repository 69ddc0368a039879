import { expect } from "@jest/globals";
import { imageNode, isInstalled, pathOf } from "@quorumfs/test-support";
import { testIf } from "@quorumfs/test-support/needs";
import { whyNoNamespaces } from "../../src/nemesis/network/adapters/isolate.js";
import { passedIn, seed } from "../nemesis/program.js";

// Node.js 20 needs much more CPU time for the same work, and that is what this run is short of.
const node = `node@${imageNode}`;
const programs = ["faketime", "haproxy", "jq", "openssl", node];
const canRun = whyNoNamespaces() === undefined && programs.every(isInstalled);

testIf(canRun, `network namespaces, nftables, ${programs.join(", ")}`)(
  `twelve machines behind HAProxy lose no file, and serve each that has a quorum (seed ${seed})`,
  async () => {
    expect(await passedIn("fleet", [pathOf(node)])).toEqual(["rack", "two", "three", "newcomer", "restart", "end"]);
  },
  1_800_000,
);
