/**
 * Tests docs/guides/RECOVERY.md on the cluster that supernodes.ts leaves behind: the administrator is on host 11, and
 * the SuperNode on 13.
 */
import { expect } from "@jest/globals";

const page = "docs/guides/RECOVERY.md";

export function recoverySteps({ host, step, superNodes, dataNodes }): void {
  const admin = async (script): Promise<string> => (await host(11).run(script)).trim();
  let lost: number[] = [];

  step(page, "--reseed-lost", "lose two machines, and reseed a SuperNode", async (block) => {
    const nodes = JSON.parse(await admin("quorumfs node list -o json"));
    lost = nodes.filter(({ address }) => address !== "10.0.0.13:7001").map(({ id }) => id);
    await Promise.all([
      dataNodes.get(11).stop("SIGKILL"),
      dataNodes.get(12).stop("SIGKILL"),
      superNodes.get(13).stop(),
    ]);
    await host(13).serve(block.fill({ "1,2": lost.join(), "--generation 2": "--generation 3" }));
    await host(11).until("quorumfs node list | grep '10.0.0.13:7001.* up '");
  });

  step(page, "recover start", "start the recovery", async (block) => {
    const output = await host(11).converse(block.fill({ "1 2": lost.join(" ") }), [[/for ever\?/, "y"]]);
    // Either machine may have joined first.
    const inOrder = output.replaceAll("\r", "").replace("10.0.0.12, 10.0.0.11", "10.0.0.11, 10.0.0.12");
    expect(inOrder).toContain(block.output.replace("1, 2 on", `${lost.join(", ")} on`));
    expect(await admin("quorumfs cat files/a")).toBe("kept");
  });

  step(page, "recover report", "read the report", async (block) => {
    expect(await admin(block)).toMatch(/^0 unreadable, 0 missing, 0 old, 1 possibly old$/m);
    expect(JSON.parse(await admin("cat losses.json")).files).toMatchObject([{ kind: "possibly_old", name: "files/a" }]);
  });

  step(page, "recover finish", "finish the recovery", async (block) => {
    expect(await host(11).converse(block, [[/lost files\?/, "y"]])).toContain("The recovery is finished.");
  });

  step(page, "--replicas 3", "refuse a lost node, and grow to three machines again", async (block) => {
    const returned = await host(12).attempt("quorumfs-datanode --supernode 10.0.0.13:7000 --host 10.0.0.12");
    expect(returned.code).toBe(8);
    const token = await admin("quorumfs token");
    const start = (each) => each.serve(`quorumfs-datanode --join ${token} --host ${each.address} --data-dir empty`);
    await Promise.all([start(host(12)), start(host(14))]);
    await host(11).converse(block, [[/Apply this\?/, "y"]]);
    await dataNodes.get(13).stop("SIGKILL");
    expect(await admin("quorumfs cat files/a")).toBe("kept");
  });
}
