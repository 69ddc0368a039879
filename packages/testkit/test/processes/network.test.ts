import { beforeAll, expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { build, run, seed } from "../nemesis/program.js";

beforeAll(build, 180_000);

type Row = [title: string, flags: string];

// CI checks that everything works in the end. The soak suite checks how soon, and so needs an idle machine.
test.concurrent.each<Row>(
  isSoak
    ? [
        ["three machines with every fault", "--servers 3"],
        ["five machines with every fault", "--servers 5"],
      ]
    : [["three machines with a cut link", "--brief --faults cut-link"]],
)(
  `%s serve files, buckets and keys, and doctor names the fault (seed ${seed})`,
  async (_, flags) => {
    const { code, stdout, stderr } = await run(["network", "--seed", seed, ...flags.split(" ")]);
    if (stderr.includes("needs network namespaces")) return console.warn(`SKIPPED: ${stderr}`);
    if (code !== 0) throw new Error(`nemesis exited with ${code}:\n${stderr}`);
    expect(Object.keys(JSON.parse(stdout).passed)).toEqual(
      expect.arrayContaining(["cut-link", "after cut-link", "end"]),
    );
  },
  1_800_000,
);
