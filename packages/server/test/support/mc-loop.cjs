// Runs the image's `mc` many times in one process, because a start costs more than most commands. For each line of its
// input, it takes the arguments from the file `arguments`, and writes the exit code to descriptor 3.
const { readFileSync, writeSync } = process.getBuiltinModule("node:fs");
const { createInterface } = process.getBuiltinModule("node:readline");

void import("@quorumfs/connectors/mc").then(async ({ runMc }) => {
  for await (const _ of createInterface({ input: process.stdin })) {
    const args = readFileSync("arguments", "utf8").split("\0").slice(0, -1);
    writeSync(3, `${await runMc(args, process.env)}\n`);
  }
  process.exit();
});
