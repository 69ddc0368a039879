// Runs the command lines of `quorumfs` that its parent sends, all in this process: starting one for each takes ten times as long.
import { connect } from "@quorumfs/client";
import { systemClock } from "@quorumfs/platform";
import { uploadCheckpoints } from "../../dist/adapters/upload-checkpoints.js";
import { commands } from "../../dist/commands/index.js";
import { runCommandLine } from "../../dist/run.js";

process.on("disconnect", () => process.exit());

process.on("message", async ({ id, args, endless }) => {
  let [stdout, stderr] = ["", ""];
  const interrupt = new AbortController();
  const terminal = {
    ...{ columns: 80, hasColours: false, inputIsPipe: false },
    async write(data) {
      stdout += Buffer.from(data).toString();
      if (endless) interrupt.abort();
    },
    writeError: (line) => void (stderr += `${line}\n`),
    async *input() {},
    progress: () => () => undefined,
    screen: () => undefined,
    ask: async () => undefined,
    confirm: async () => undefined,
  };
  const code = await runCommandLine({
    ...{ version: "", commands, args, environment: process.env, terminal, clock: systemClock(), connectTo: connect },
    ...{ checkpoints: uploadCheckpoints(process.env), stopping: interrupt.signal, signal: interrupt.signal },
  });
  process.send({ id, code, stdout, stderr });
});
