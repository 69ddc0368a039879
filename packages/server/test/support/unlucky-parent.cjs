// Loaded into a server's processes. The main one cannot spawn its second child at first, and SIGUSR2 makes it exit at once.
const childProcess = process.getBuiltinModule("node:child_process");

if (!process.send) {
  const { spawn } = childProcess;
  let spawns = 0;
  childProcess.spawn = (...args) => {
    if ((spawns += 1) === 2) throw new Error("spawn ENOMEM");
    return spawn(...args);
  };
  process.getBuiltinModule("node:module").syncBuiltinESMExports();
  process.on("SIGUSR2", () => process.exit(1));
}
