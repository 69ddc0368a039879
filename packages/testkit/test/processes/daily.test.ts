import { beforeAll, expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { operations, siteOperations } from "../../src/nemesis/daily/operations/operations.js";
import { build, run, seed } from "../nemesis/program.js";

beforeAll(build, 180_000);

type Row = [title: string, flags: string];

// In CI, network.test.ts uses three machines, and compat/test/site-scripts.test.ts switches between two sites.
const largerSetUps: Row[] = [
  ["three machines", "--servers=3"],
  ["two sites", "--second-site"],
  ["three machines and a second site", "--servers=3 --second-site"],
];

test.concurrent.each<Row>([["one machine", "--servers=1"], ...(isSoak ? largerSetUps : [])])(
  `in daily use of %s, answers match the model, df adds up, and doctor tells the truth (seed ${seed})`,
  async (_, setUp) => {
    // A brief run rests only at its end.
    const length = isSoak ? ["--minutes", "5"] : ["--brief", "--without", "rest"];
    const { code, stdout, stderr } = await run(["daily", ...setUp.split(" "), "--seed", seed, ...length]);
    if (stderr.includes("needs to mount volumes")) return console.warn(`SKIPPED: ${stderr}`);
    if (code !== 0) throw new Error(`nemesis exited with ${code}:\n${stderr}`);
    const all = [...operations, ...(setUp.includes("--second-site") ? siteOperations : [])];
    const expected = all.map(({ name }) => name);
    expect(Object.keys(JSON.parse(stdout).passed)).toEqual(expect.arrayContaining([...expected, "delete-all"]));
  },
  1_200_000,
);

test("an unknown operation is refused with one line that names the known ones", async () => {
  const { code, stderr } = await run(["daily", "--without", "flood"]);
  expect([code, stderr]).toEqual([2, expect.stringMatching(/unknown operation "flood"; the operations are put, /)]);
});
