/** Follows the tutorial with the installed package. */
import { expect } from "@jest/globals";
import type { Installation } from "../installation.js";
import type { Block } from "./blocks.js";
import { describeHosts } from "./hosts.js";

const page = "docs/guides/TUTORIAL.md";

export function describeTutorial(installation: Installation): void {
  describeHosts("tutorial", { installation, numbers: [11] }, (host, step) => {
    let PID = "";

    /** Also checks each line of output that the page shows. */
    const run = async (block: Block): Promise<string> => {
      const output = await host(11).run(block);
      for (const line of block.output.split("\n").filter((one) => one.trim() !== "...")) expect(output).toContain(line);
      return output;
    };

    step(page, "quorumfs-local", "start a cluster", async (block) => {
      PID = await (await host(11).serve(block)).said(/DataNode 3 +│ \S+ +│ (\d+)/);
    });
    step(page, "Bring milk", "store a file", run);
    step(page, /^quorumfs explain/, "see its votes", run);
    step(page, "kill -STOP", "break a node", async (block) => {
      await run(block.fill({ PID }));
      await host(11).until("quorumfs node list | grep down");
    });
    step(page, "kill -9", "watch it heal", async (block) => {
      await run(block.fill({ PID }));
      expect(await host(11).run("quorumfs state --under-replicated -o json")).not.toContain("notes.txt");
    });
    step(page, "--compare", "compare R and W", async (block) => {
      expect(await run(block.fill({ "--ops 5000": "--ops 30 --files 5" }))).toContain("linearizable: yes");
    });
    step(page, "undelete", "undo a delete", run);
  });
}
