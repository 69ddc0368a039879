import { beforeAll, expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { operations, siteOperations } from "../../src/nemesis/daily/operations/operations.js";
import { build, run, seed } from "../nemesis/program.js";

beforeAll(build, 180_000);

// CI runs each of the slow operations on one size only, and rests only at the end.
const onlyOnOneMachine = [
  ...["overwrite-often", "cancel-put", "fill-disks", "restart-one", "restart-all"],
  ...["expire-files", "expire-versions", "quota", "encryption", "take-snapshot", "delete-snapshot"],
];

type Row = [title: string, flags: string, leftOutInCi: string[]];

test.concurrent.each<Row>([
  ["one machine", "--servers=1", ["rotate-keys", "rest"]],
  ["three machines", "--servers=3", [...onlyOnOneMachine, "rest"]],
  ["two sites", "--second-site", [...onlyOnOneMachine, "rotate-keys", "replace-bucket", "read-copy", "rest"]],
  ...(isSoak ? [["three machines and a second site", "--servers=3 --second-site", []] as Row] : []),
])(
  `in daily use of %s, answers match the model, df adds up, and doctor tells the truth (seed ${seed})`,
  async (_, setUp, leftOut) => {
    const length = isSoak ? ["--minutes", "5"] : ["--brief", "--without", leftOut.join(",")];
    const { code, stdout, stderr } = await run(["daily", ...setUp.split(" "), "--seed", seed, ...length]);
    if (stderr.includes("needs to mount volumes")) return console.warn(`SKIPPED: ${stderr}`);
    if (code !== 0) throw new Error(`nemesis exited with ${code}:\n${stderr}`);
    const all = [...operations, ...(setUp.includes("--second-site") ? siteOperations : [])];
    const expected = all.map(({ name }) => name).filter((name) => isSoak || !leftOut.includes(name));
    expect(Object.keys(JSON.parse(stdout).passed)).toEqual(expect.arrayContaining([...expected, "rest", "delete-all"]));
  },
  1_200_000,
);

test("an unknown operation is refused with one line that names the known ones", async () => {
  const { code, stderr } = await run(["daily", "--without", "flood"]);
  expect([code, stderr]).toEqual([2, expect.stringMatching(/unknown operation "flood"; the operations are put, /)]);
});
