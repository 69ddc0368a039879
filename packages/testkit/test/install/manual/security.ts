/** Tests docs/SECURITY.md and AUDIT.md, with servers that are started by hand. */
import { expect, test } from "@jest/globals";
import type { Installation } from "../installation.js";
import { timeoutMs } from "../shell.js";
import { describeHosts } from "./hosts.js";

const page = "docs/SECURITY.md";

export function describeSecurity(installation: Installation): void {
  describeHosts("security", { installation, numbers: [11, 12, 13] }, (host, step) => {
    let join = "";

    step("docs/OPERATIONS.md", "quorumfs-supernode --host", "start the SuperNode and log in", async (block) => {
      const [start, login] = block.split(2);
      const superNode = await host(11).serve(start);
      join = await superNode.said(/^join (\S+)/m);
      await host(11).run(login);
    });

    step("docs/OPERATIONS.md", "--join qfs1-", "start the DataNodes", async (block) => {
      const fill = (address: string) =>
        block.fill({ "qfs1-…@10.0.0.11:7000": join, "--host 10.0.0.11": `--host ${address}` });
      await Promise.all([host(11), host(12), host(13)].map((each) => each.serve(fill(each.address))));
      await host(11).run("quorumfs wait --in-sync");
    });

    step(page, /^quorumfs login 10.0.0.11:7000$/, "log in with a new key on another machine", async (block) => {
      const ada = await host(11).run("quorumfs key create ada --allow all:files --allow observe:*");
      const [, accessKey = "", secretKey = ""] = /access key +(\S+)[^]*secret[ a-z]* +(\S+)/i.exec(ada) ?? [];
      const output = await host(12).converse(block, [
        [/Access key:/, accessKey],
        [/Secret key:/, secretKey],
      ]);
      expect(output).toMatch(/logged in to cluster \w+ at 10.0.0.11:7000/);
      expect(output).not.toContain(secretKey);
      await host(12).run("echo hello | quorumfs put - files/hello");
    });

    test(
      "QUORUMFS_LOGIN is all that a user without a home directory needs",
      async () => {
        await host(13).run("cat > /tmp/login.json", { input: await host(11).run("quorumfs cert client ada") });
        const stranger = "setpriv --reuid 54321 --regid 54321 --clear-groups env -u HOME";
        expect(await host(13).run(`${stranger} QUORUMFS_LOGIN=/tmp/login.json quorumfs cat files/hello`)).toBe(
          "hello\n",
        );
        expect(await host(13).attempt(`${stranger} quorumfs login --file /tmp/login.json`)).toMatchObject({
          code: 2,
          stderr: expect.stringContaining("set HOME or XDG_CONFIG_HOME"),
        });
      },
      timeoutMs,
    );

    step(page, "key create anna", "create a key for the console", (block) => host(11).run(block));

    step("docs/AUDIT.md", "bucket audit builds", "turn on the audit log", (block) => host(11).run(block));

    step("docs/AUDIT.md", "quorumfs audit show", "read the audit log", async (block) => {
      expect(await host(12).attempt("quorumfs cat builds/release/app.tar")).toMatchObject({ code: 8 });
      await host(11).until(`${block.text} | grep 'ada .*builds/release/app.tar .*permission_denied'`);
    });

    step("docs/AUDIT.md", "quorumfs audit verify", "check the audit log", async (block) => {
      expect(await host(11).run(block)).toContain("as written");
    });

    step("docs/AUDIT.md", "quorumfs audit accept", "run audit accept on a log without gaps", async (block) => {
      expect(await host(11).run(block)).toContain("nothing to accept");
    });

    step("docs/AUDIT.md", "quorumfs audit accept", "accept that the log of a lost node is missing", async (block) => {
      await (
        await host(13).serve(`quorumfs-datanode --join ${join} --host 10.0.0.13 --port 7002 --data-dir fourth`)
      ).stop();
      // The removal is refused until the SuperNode has noticed that the node is down.
      await host(11).until("quorumfs node remove 4 --lost --yes");
      await host(11).until("! quorumfs node list | grep 10.0.0.13:7002");
      await host(11).run(block.fill({ "accept 3": "accept 4" }));
      await host(11).run("quorumfs audit verify");
    });
  });
}
