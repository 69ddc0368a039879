/** Tests docs/guides/SECURITY.md and AUDIT.md on the cluster of servers.ts, while it has only host 11. */
import { expect, test } from "@jest/globals";
import { timeoutMs } from "../shell.js";

/** @param ci returns the access key `ci`, which may use only builds/ci/ */
export function securitySteps({ host, step, ci }): void {
  step(
    "docs/guides/SECURITY.md",
    /^quorumfs login 10.0.0.11:7000$/,
    "log in with a key on another machine",
    async (block) => {
      const { accessKey, secretKey } = ci();
      const output = await host(12).converse(block, [
        [/Access key:/, accessKey],
        [/Secret key:/, secretKey],
      ]);
      expect(output).toMatch(/logged in to cluster \w+ at 10.0.0.11:7000/);
      expect(output).not.toContain(secretKey);
      await host(12).run("echo kept | quorumfs put - builds/ci/a");
    },
  );

  test(
    "QUORUMFS_LOGIN is all that a user without a home directory needs",
    async () => {
      await host(13).run("cat > /tmp/login.json", { input: await host(11).run("quorumfs cert client ci") });
      const stranger = "setpriv --reuid 54321 --regid 54321 --clear-groups env -u HOME";
      expect(await host(13).run(`${stranger} QUORUMFS_LOGIN=/tmp/login.json quorumfs cat builds/ci/a`)).toBe("kept\n");
      expect(await host(13).attempt(`${stranger} quorumfs login --file /tmp/login.json`)).toMatchObject({
        code: 2,
        stderr: expect.stringContaining("set HOME or XDG_CONFIG_HOME"),
      });
    },
    timeoutMs,
  );

  step("docs/guides/SECURITY.md", "key create anna", "create a key for the console", (block) => host(11).run(block));

  step(
    "docs/guides/SECURITY.md",
    "key create prometheus",
    "only a key gets the buckets' names in metrics",
    async (block) => {
      await host(11).run(block);
      const scrape = "curl -fksS https://10.0.0.11:7101/metrics";
      const secret = (await host(11).run("cat quorumfs-secret")).trim();
      await host(12).until(`${scrape} -u prometheus:${secret} | grep 'bucket="builds"'`);
      const open = await host(12).run(scrape);
      expect(open).toContain("quorumfs_datanode_operations_total{");
      expect(open).not.toContain("builds");
    },
  );

  step("docs/guides/AUDIT.md", "quorumfs audit show", "read the audit log", async (block) => {
    expect(await host(12).attempt("quorumfs cat builds/release/app.tar")).toMatchObject({ code: 8 });
    await host(11).until(`${block.text} | grep 'ci .*builds/release/app.tar .*permission_denied'`);
  });

  step("docs/guides/AUDIT.md", "quorumfs audit verify", "check the audit log", async (block) => {
    expect(await host(11).run(block)).toContain("as written");
  });

  step("docs/guides/AUDIT.md", "quorumfs audit accept", "run audit accept on a log without gaps", async (block) => {
    expect(await host(11).run(block.fill({ "accept 3": "accept 1" }))).toContain("nothing to accept");
  });
}
