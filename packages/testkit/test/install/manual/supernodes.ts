/**
 * Tests the manual installation in docs/guides/OPERATIONS.md, then docs/guides/NODES.md, and then
 * docs/guides/RECOVERY.md.
 */
import { expect, test } from "@jest/globals";
import type { Installation } from "../installation.js";
import { type Job, timeoutMs } from "../shell.js";
import { describeHosts } from "./hosts.js";
import { recoverySteps } from "./recovery.js";

const page = "docs/guides/NODES.md";
const placeholder = "TOKEN@10.0.0.11:7000";

export function describeSuperNodes(installation: Installation): void {
  describeHosts("three machines, and several SuperNodes", { installation, numbers: [11, 12, 13, 14] }, (host, step) => {
    const superNodes = new Map<number, Job>();
    const dataNodes = new Map<number, Job>();
    const admin = async (script: string): Promise<string> => (await host(11).run(script)).trim();
    let join = "";

    step("docs/guides/OPERATIONS.md", "quorumfs-supernode --host", "start the SuperNode and log in", async (block) => {
      const [start, login] = block.split(2);
      const superNode = await host(11).serve(start);
      superNodes.set(11, superNode);
      join = await superNode.said(/^join (\S+)/m);
      expect(await host(11).run(login)).toMatch(/^logged in to cluster \w+ at 10.0.0.11:7000$/m);
    });

    step(
      "docs/guides/OPERATIONS.md",
      "--join qfs1-",
      "start the DataNodes; commands go to the cluster",
      async (block) => {
        const fill = (address: string) =>
          block.fill({ "qfs1-…@10.0.0.11:7000": join, "--host 10.0.0.11": `--host ${address}` });
        const start = async (number: 11 | 12 | 13) =>
          dataNodes.set(number, await host(number).serve(fill(host(number).address)));
        await Promise.all([start(11), start(12), start(13)]);
        await admin("quorumfs wait --in-sync; echo kept | quorumfs put - files/a");
      },
    );

    step(page, "quorumfs supernode token", "grow from one SuperNode to three", async (block) => {
      const [makeToken, second, third] = block.split(3);
      const token = { [placeholder]: await admin(makeToken.text) };
      superNodes.set(12, await host(12).serve(second.fill(token)));
      superNodes.set(13, await host(13).serve(third.fill(token)));
    });

    step(page, "quorumfs supernode list", "list the SuperNodes", async (block) => {
      await host(11).until("quorumfs supernode list 2>&1 | grep '3 of 3'");
      const { stdout, stderr } = await host(11).attempt(block);
      // Any SuperNode may be the leader, because on a busy machine the first one can lose its term.
      const withoutLeader = (list: string): string => list.trim().replace("leader", "voter ");
      expect(stdout).toMatch(/ leader +up$/m);
      expect(withoutLeader(stdout + stderr)).toBe(withoutLeader(block.output));
    });

    step(page, "quorumfs supernode replace", "replace a SuperNode by one at another address", async (block) => {
      const [start, replace] = block.split(2);
      const token = { [placeholder]: await admin("quorumfs supernode token") };
      superNodes.set(14, await host(14).serve(start.fill(token)));
      expect(await host(11).run(replace)).toMatch(/^10.0.0.14:7000 +(voter|leader) +up$/m);
      expect(await superNodes.get(12)?.ended).toMatchObject({ code: 0 });
    });

    test(
      "a login made before the other SuperNodes joined works while the first is down",
      async () => {
        await superNodes.get(11)?.stop("SIGKILL");
        await host(11).until("quorumfs supernode list | grep '10.0.0.11:7000.*down'");
        expect(await admin("quorumfs cat files/a --endpoint 10.0.0.14:7000")).toBe("kept");
        expect(await admin("quorumfs token")).toMatch(/@10.0.0.1[34]:7000$/);
      },
      timeoutMs,
    );

    test(
      "a new login covers all SuperNodes, and a logout removes it at all of them",
      async () => {
        const input = await admin("cat data/supernode/admin-login.json");
        await host(12).run("quorumfs login 10.0.0.13:7000 --file -", { input });
        expect(await host(12).run("quorumfs cat files/a --endpoint 10.0.0.14:7000")).toBe("kept\n");
        await host(12).run("quorumfs logout 10.0.0.14:7000");
        expect(await host(12).run("ls .config/quorumfs/logins; quorumfs context current")).toBe(
          "no context (127.0.0.1:7000)\n",
        );
      },
      timeoutMs,
    );

    step("docs/guides/RECOVERY.md", "7001 --generation 2", "recover after losing a majority", async (block) => {
      await Promise.all([superNodes.get(14)?.stop("SIGKILL"), superNodes.get(13)?.stop()]);
      superNodes.set(13, await host(13).serve(block));
      await admin("quorumfs wait --in-sync; quorumfs bucket list; quorumfs key list; quorumfs layout show");
      expect(await admin("quorumfs cat files/a")).toBe("kept");
    });

    recoverySteps({ host, step, superNodes, dataNodes });
  });
}
