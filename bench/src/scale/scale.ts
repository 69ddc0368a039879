/** `npm run bench -- scale`: measures the work that must not grow with the size of a cluster or of its contents. */
import { parseArgs } from "node:util";
import { type Cost, listingCosts, putCosts, tombstoneCosts } from "@quorumfs/testkit";
import { describeMachine } from "../machine.js";
import { writeResults } from "../results-file.js";
import { catchUpRateCosts } from "./catch-up-rate.js";
import { historyCosts } from "./history.js";
import { idleNodeCosts } from "./idle-nodes.js";
import { restartCosts } from "./restarts.js";

const usage = `npm run bench -- scale [options]

Measures listings, reads, writes, starts, catch-up and control traffic in large clusters and stores. Each line says how.
Exits with 1 if a result is above its goal.

  --only TEXT          only the lines whose names contain this
  --name NAME          write bench/results/NAME.json (default: scale)
`;

/** The lines of the table. */
const costs: readonly Cost[] = [
  ...listingCosts,
  ...putCosts,
  ...restartCosts,
  ...catchUpRateCosts,
  ...idleNodeCosts,
  ...historyCosts,
  ...tombstoneCosts,
];

export async function benchScale(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: "string", default: "" },
      name: { type: "string", default: "scale" },
      help: { type: "boolean", default: false },
    },
  });
  const chosen = costs.filter(({ name }) => name.includes(values.only));
  if (values.help || chosen.length === 0) {
    process.stderr.write(values.help ? usage : `no line has "${values.only}" in its name\n`);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const startedAt = new Date().toISOString();
  const nameWidth = Math.max(...chosen.map(({ name }) => name.length));
  const print = (name: string, cells: readonly string[], note: string) =>
    process.stdout.write(
      `${name.padEnd(nameWidth)}${cells.map((cell) => cell.padStart(11)).join("")}  ${note}`.trimEnd() + "\n",
    );
  print("", ["result", "goal"], "");
  const rows = [];
  for (const { name, basis, goal, measure } of chosen) {
    const count = await measure();
    const isMissed = goal !== undefined && !(count <= goal);
    print(name, [format(count), goal === undefined ? "-" : format(goal)], isMissed ? `${basis}: MISSED` : basis);
    if (isMissed) process.exitCode = 1;
    rows.push({ name, basis, count, goal });
  }
  await writeResults(values.name, { benchmark: "scale", startedAt, machine: describeMachine(), rows });
}

function format(value: number): string {
  return value.toLocaleString("en", { maximumFractionDigits: value < 100 ? 2 : 0 });
}
