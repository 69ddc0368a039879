import { expect, test } from "@jest/globals";
import { testOnVolume } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { operationsWithout } from "../../src/nemesis/daily/command.js";
import { operations, siteOperations } from "../../src/nemesis/daily/operations/operations.js";
import { passedIn, seed } from "../nemesis/program.js";

// In CI, network.test.ts uses three machines, and compat/test/site-scripts.test.ts switches between two sites.
// A brief run rests only at its end.
const runs = isSoak
  ? [
      ["one machine", "--minutes 3"],
      ["three machines and a second site", "--servers 3 --second-site --minutes 5"],
    ]
  : [["one machine", "--brief --without rest"]];

const withFewFiles = ["prlimit", "--nofile=1024"];

testOnVolume.each(runs)(
  `in daily use of %s, answers match the model, df adds up, and doctor tells the truth (seed ${seed})`,
  async (_, flags) => {
    const names = [...operations, ...(flags.includes("--second-site") ? siteOperations : [])].map(({ name }) => name);
    expect(await passedIn(`daily ${flags}`, withFewFiles)).toEqual(expect.arrayContaining([...names, "delete-all"]));
  },
  1_200_000,
);

test("an unknown operation is refused with the names of the known ones", () => {
  expect(() => operationsWithout(["flood"], false)).toThrow(/^unknown operation "flood"; the operations are put, /);
});
