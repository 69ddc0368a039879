import { expect } from "@jest/globals";
import { isInstalled } from "@quorumfs/test-support";
import { testIf } from "@quorumfs/test-support/needs";
import { whyNoNamespaces } from "../../src/nemesis/network/adapters/isolate.js";
import { passedIn, seed } from "../nemesis/program.js";

const programs = ["haproxy", "jq", "openssl"];
const canRun = whyNoNamespaces() === undefined && programs.every(isInstalled);

testIf(canRun, `network namespaces, nftables, ${programs.join(", ")}`)(
  `twelve machines behind HAProxy lose no file, and serve each that has a quorum (seed ${seed})`,
  async () => {
    expect(await passedIn("fleet")).toEqual(["rack", "two", "three", "newcomer", "restart", "end"]);
  },
  1_800_000,
);
