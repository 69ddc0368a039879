/** `npm run bench -- scale`: counts the work that must not grow with the size of a cluster or of its contents. */
import { parseArgs } from "node:util";
import { type Cost, listingCosts } from "@quorumfs/testkit";
import { describeMachine } from "./machine.js";
import { writeResults } from "./results-file.js";

const usage = `npm run bench -- scale [options]

Counts rows and rounds on generated stores, and exits with 1 if a count is above its goal.

  --only TEXT          only the lines whose names contain this
  --name NAME          write bench/results/NAME.json (default: scale)
`;

/** The lines of the table. */
const costs: readonly Cost[] = [...listingCosts];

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
  const print = (name: string, cells: readonly string[]) =>
    process.stdout.write(`${name.padEnd(nameWidth)}${cells.map((cell) => cell.padStart(10)).join("")}\n`);
  print("", ["count", "goal"]);
  const rows = [];
  for (const { name, goal, measure } of chosen) {
    const count = await measure();
    const isMissed = goal !== undefined && count > goal;
    print(name, [count.toLocaleString("en"), goal?.toLocaleString("en") ?? "-", ...(isMissed ? ["missed"] : [])]);
    if (isMissed) process.exitCode = 1;
    rows.push({ name, count, goal });
  }
  await writeResults(values.name, { benchmark: "scale", startedAt, machine: describeMachine(), rows });
}
