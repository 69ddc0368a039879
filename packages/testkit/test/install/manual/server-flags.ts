/** Tests the blocks that show single flags of `quorumfs-server`, on a machine without peers. */
import { expect } from "@jest/globals";
import { describeHosts } from "./hosts.js";

export function describeServerFlags(installation): void {
  describeHosts("flags of the server", { installation, numbers: [11, 12] }, (host, step) => {
    const login = (dataDir, flags = "") => `quorumfs login 127.0.0.1 --secret-file ${dataDir}/secret ${flags} >&2`;

    step("docs/guides/ENCRYPTION.md", "openssl rand -hex", "turn on encryption", async (block) => {
      await host(11).run("mkdir /etc/quorumfs");
      const server = await host(11).serve(block);
      await host(11).run(
        `${login("/data", "--encrypt-with /etc/quorumfs/node-1.key")}; echo "Bring milk." | quorumfs put - files/a`,
      );
      await server.stop();
      await host(11).run("test -s /data/datanode/data-keys.json; ! grep -rE 'Bring milk|qfs-secret|PRIVATE KEY' /data");
    });

    step("docs/guides/ENCRYPTION.md", "vault kv get", "take the key from a command", async (block) => {
      await host(11).run("cat > /usr/local/bin/vault; chmod +x /usr/local/bin/vault", {
        input: "#!/bin/sh\ncat /etc/quorumfs/node-1.key\n",
      });
      await (await host(11).serve(block, { env: { QUORUMFS_DATA_DIR: "/data" } })).stop();
    });

    step("docs/guides/ENCRYPTION.md", "--old-key", "change the key", async (block) => {
      await host(11).run("umask 077; cp /etc/quorumfs/node-1.key old.key; openssl rand -hex 32 > new.key");
      const server = await host(11).serve(block);
      await server.said(/encryption\.completed/);
      expect(await host(11).run("quorumfs cat files/a")).toBe("Bring milk.\n");
      await server.stop();
    });

    let withNamedKeys;
    step("docs/guides/ENCRYPTION.md", "openssl rand -base64", "give the gateway a named key", async (block) => {
      withNamedKeys = await host(11).serve(block, { env: { QUORUMFS_ENCRYPT_WITH: "new.key" } });
    });

    step("docs/guides/ENCRYPTION.md", "--encryption aws:kms", "set a bucket's default encryption", async (block) => {
      await host(11).run(block);
      expect(await host(11).run("echo a | quorumfs put - files/a")).toContain("of ciphertext");
      expect(await host(11).run("quorumfs cat files/a")).toBe("a\n");
    });

    step("docs/guides/ENCRYPTION.md", "kms rewrap", "rewrap the data keys", async (block) => {
      expect(await host(11).run(block)).toContain("nothing in the cluster needs an old key");
      await withNamedKeys.stop();
    });

    step("docs/guides/NODES.md", "--processes auto", "use all cores", async ({ text }) => {
      // A limit on the cores keeps the test small on a large machine.
      const cores =
        '$(awk \'/Cpus_allowed_list/ { split($2, n, /[-,]/); print n[1] (n[2] ? "," n[2] : "") }\' /proc/self/status)';
      const server = await host(12).serve(`taskset --cpu-list ${cores} ${text}`);
      expect(await host(12).run(`${login("data/server")}; quorumfs node list`)).toContain("n1");
      await server.stop();
    });
  });
}
