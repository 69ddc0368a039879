import { fileURLToPath } from "node:url";
import { expect, test } from "@jest/globals";
import { testOnVolume } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { operationsWithout } from "../../src/nemesis/daily/command.js";
import { passedIn, seed } from "../nemesis/program.js";

const fiveCores = fileURLToPath(new URL("../../../server/test/support/five-cores.cjs", import.meta.url));
const withThreads = ["env", `NODE_OPTIONS=--require=${fiveCores}`, process.execPath];

/** Operations that a brief run leaves out, since cheaper tests check their rules. */
const checkedElsewhere = [
  // system/full-disk, with the default timers.
  "overwrite-often",
  // system/keys, and the CLI's integration/named-keys.
  "rotate-keys",
  // The connectors' integration/bucket-rules.
  "expire-files",
  // system/quotas, and the gateway's integration/bucket-settings.
  "quota",
  // With one machine, restart-all does the same.
  "restart-one",
];

// In CI, network.test.ts uses three machines, and compat/test/site-scripts.test.ts switches between two sites.
// A brief run rests only at its end.
const runs = isSoak
  ? [
      ["one machine, whose threads come and go", "--minutes 3", withThreads],
      ["three machines and a second site", "--servers 3 --second-site --minutes 5", [process.execPath]],
    ]
  : [["one machine", `--brief --without rest,${checkedElsewhere.join()}`, [process.execPath]]];

const withFewFiles = ["prlimit", "--nofile=1024"];

testOnVolume.each(runs)(
  `in daily use of %s, answers match the model, df adds up, and doctor tells the truth (seed ${seed})`,
  async (_, flags: string, node: string[]) => {
    const played = operationsWithout(isSoak ? [] : checkedElsewhere, flags.includes("--second-site"));
    expect(await passedIn(`daily ${flags}`, [...withFewFiles, ...node])).toEqual(
      expect.arrayContaining([...played.map(({ name }) => name), "delete-all"]),
    );
  },
  1_200_000,
);

test("an unknown operation is refused with the names of the known ones", () => {
  expect(() => operationsWithout(["flood"], false)).toThrow(/^unknown operation "flood"; the operations are put, /);
});
