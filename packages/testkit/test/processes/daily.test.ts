import { fileURLToPath } from "node:url";
import { expect, test } from "@jest/globals";
import { imageNode, pathOf } from "@quorumfs/test-support";
import { testOnVolume } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { operationsWithout } from "../../src/nemesis/daily/command.js";
import { operations, siteOperations } from "../../src/nemesis/daily/operations/operations.js";
import { passedIn, seed } from "../nemesis/program.js";

const fiveCores = fileURLToPath(new URL("../../../server/test/support/five-cores.cjs", import.meta.url));
const withThreads = ["env", `NODE_OPTIONS=--require=${fiveCores}`, pathOf(`node@${imageNode}`) ?? process.execPath];

// In CI, network.test.ts uses three machines, and compat/test/site-scripts.test.ts switches between two sites.
// A brief run rests only at its end.
const runs = isSoak
  ? [
      ["one machine, whose threads come and go", "--minutes 3", withThreads],
      ["three machines and a second site", "--servers 3 --second-site --minutes 5", [process.execPath]],
    ]
  : [["one machine", "--brief --without rest", [process.execPath]]];

const withFewFiles = ["prlimit", "--nofile=1024"];

testOnVolume.each(runs)(
  `in daily use of %s, answers match the model, df adds up, and doctor tells the truth (seed ${seed})`,
  async (_, flags: string, node: string[]) => {
    const names = [...operations, ...(flags.includes("--second-site") ? siteOperations : [])].map(({ name }) => name);
    expect(await passedIn(`daily ${flags}`, [...withFewFiles, ...node])).toEqual(
      expect.arrayContaining([...names, "delete-all"]),
    );
  },
  1_200_000,
);

test("an unknown operation is refused with the names of the known ones", () => {
  expect(() => operationsWithout(["flood"], false)).toThrow(/^unknown operation "flood"; the operations are put, /);
});
