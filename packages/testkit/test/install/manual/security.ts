/** Tests docs/SECURITY.md, AUDIT.md and ENCRYPTION.md, with servers that are started by hand. */
import { expect, test } from "@jest/globals";
import type { Installation } from "../installation.js";
import { type Job, timeoutMs } from "../shell.js";
import { describeHosts } from "./hosts.js";

const page = "docs/SECURITY.md";

export function describeSecurity(installation: Installation): void {
  describeHosts("security", { installation, numbers: [11, 12, 13] }, (host, step) => {
    let superNode: Job;
    let join = "";

    step("docs/OPERATIONS.md", "quorumfs-supernode --host", "start the SuperNode and log in", async (block) => {
      const [start, login] = block.split(2);
      superNode = await host(11).serve(start);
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

    // These blocks show only the relevant flags. The other settings come from the environment, as for a service.
    const fourthNode = () => ({ env: { QUORUMFS_JOIN: join, QUORUMFS_HOST: "10.0.0.13", QUORUMFS_PORT: "7002" } });

    step("docs/ENCRYPTION.md", "openssl rand", "turn on encryption", async (block) => {
      await host(13).run("mkdir /etc/quorumfs");
      await (await host(13).serve(block, fourthNode())).stop();
      await host(13).run("test -s /data/data-keys.json");
    });

    step("docs/ENCRYPTION.md", "vault kv get", "take the key from a command", async (block) => {
      await host(13).run("cat > /usr/local/bin/vault; chmod +x /usr/local/bin/vault", {
        input: "#!/bin/sh\ncat /etc/quorumfs/node-1.key\n",
      });
      const node = await host(13).serve(block, { env: { ...fourthNode().env, QUORUMFS_DATA_DIR: "/data" } });
      await node.stop();
    });

    step("docs/ENCRYPTION.md", "--old-key", "change the key", async (block) => {
      await host(13).run("umask 077; cp /etc/quorumfs/node-1.key old.key; openssl rand -hex 32 > new.key");
      const node = await host(13).serve(block, fourthNode());
      await node.said(/encryption\.completed/);
      await node.stop();
    });

    step("docs/AUDIT.md", "quorumfs audit accept", "accept that the log of a lost node is missing", async (block) => {
      // The removal is refused until the SuperNode has noticed that the node is down.
      await host(11).until("quorumfs node remove 4 --lost --yes");
      await host(11).until("! quorumfs node list | grep 10.0.0.13:7002");
      await host(11).run(block.fill({ "accept 3": "accept 4" }));
      await host(11).run("quorumfs audit verify");
    });

    step("docs/MACHINES.md", "--processes auto", "use all cores", async (block) => {
      await host(11).run("echo 10.0.0.11 s1 >> /etc/hosts");
      // The machine has a DataNode already. A limit on the cores keeps the test small on a large machine.
      const env = { QUORUMFS_DATA_DIR: "data/cores", QUORUMFS_PORT: "7002" };
      const { text } = block.fill({ TOKEN: join.replace(/@.*/, "") });
      const cores =
        '$(awk \'/Cpus_allowed_list/ { split($2, n, /[-,]/); print n[1] (n[2] ? "," n[2] : "") }\' /proc/self/status)';
      const machine = await host(11).serve(`taskset --cpu-list ${cores} ${text}`, { env });
      expect(await host(11).run("quorumfs node list")).toContain("n1");
      await machine.stop();
    });

    step(page, "--console-cert", "give the console a certificate that browsers know", async (block) => {
      const live = "/etc/letsencrypt/live/console.example.com";
      await host(11).run(`mkdir -p ${live}; cd ${live}
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=console.example.com \\
          -addext subjectAltName=DNS:console.example.com -keyout privkey.pem -out fullchain.pem`);
      await superNode.stop();
      await host(11).serve(block, { env: { QUORUMFS_HOST: "10.0.0.11" } });
      await host(12).run("cat > trusted.pem; echo 10.0.0.11 console.example.com >> /etc/hosts", {
        input: await host(11).run(`cat ${live}/fullchain.pem`),
      });
      expect(await host(12).run("curl -fsS --cacert trusted.pem https://console.example.com:7080/")).toContain("<html");
    });
  });
}
