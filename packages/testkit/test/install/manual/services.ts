/** Tests the procedures for separate services, with the units that the package ships (see bin/systemctl). */
import { expect } from "@jest/globals";
import type { Installation } from "../installation.js";
import { type Block } from "./blocks.js";
import { describeHosts, editing, type Host } from "./hosts.js";

export function describeServices(installation: Installation): void {
  describeHosts("services", { installation, numbers: [11, 12, 13] }, (host, step) => {
    const machines = (): readonly Host[] => [host(11), host(12), host(13)];
    const admin = async (script: Block | string): Promise<string> => (await host(11).run(script)).trim();
    const adminKey = async () => {
      const query = "jq -r '.accessKey, .secretKey' /var/lib/quorumfs/supernode/admin-login.json";
      const [accessKey = "", secretKey = ""] = (await admin(query)).split("\n");
      return { QUORUMFS_ACCESS_KEY: accessKey, QUORUMFS_SECRET_KEY: secretKey };
    };
    /** The access key `ci`, in the format of curl's `--user`. */
    let s3User = "";

    /**
     * Checks that the first file is still readable by the CLI and by an S3 client that trusts only the cluster's CA.
     */
    const expectServing = async (gateway = "10.0.0.11"): Promise<void> => {
      expect(await admin("quorumfs wait --in-sync --timeout 1m -q; quorumfs cat builds/ci/a")).toBe("kept");
      const options = `--cacert /var/lib/quorumfs/s3/tls/authority.pem --aws-sigv4 aws:amz:us-east-1:s3 --user '${s3User}'`;
      const request = `curl -fsS ${options} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' https://${gateway}:9000/builds/ci/a`;
      expect(await host(11).until(request)).toBe("kept\n");
    };

    step("docs/guides/OPERATIONS.md", "systemd-sysusers", "install, and start the services", async (block) => {
      // Skip the install: the hosts use the shared installation, which the same README line has made.
      const install = block.fill({ "npm install --global ./quorumfs-[0-9]*.tgz": "" });
      await Promise.all(machines().map((machine) => machine.run(install)));
      const start = (machine: Host, name: string, unit: string, settings: Readonly<Record<string, string>>) =>
        machine.run(`editor /etc/quorumfs/${name}.env; systemctl enable --now quorumfs-${unit}`, editing(settings));
      await start(host(11), "supernode", "supernode", { HOST: "10.0.0.11" });
      await host(11).until("quorumfs login --file /var/lib/quorumfs/supernode/admin-login.json");
      const JOIN = await admin("quorumfs token");
      for (const machine of machines()) {
        const { address } = machine;
        await start(machine, "datanode", "datanode@7001", {
          JOIN,
          HOST: address,
          METRICS_HOST: address,
          ZONE: address,
        });
      }
      await start(host(11), "s3", "s3", { JOIN });
      await admin("quorumfs wait --in-sync --timeout 1m");
    });

    step("docs/guides/SECURITY.md", "quorumfs key create ci", "create access keys", async (block) => {
      const [, accessKey, secretKey] = /access key +(\S+)[^]*?secret[ a-z]* +(\S+)/i.exec(await admin(block)) ?? [];
      s3User = `${accessKey}:${secretKey}`;
      await admin("quorumfs bucket create builds; echo kept | quorumfs put - builds/ci/a");
      await expectServing();
    });

    step("docs/guides/RECOVERY.md", "QUORUMFS_RESEED_FROM", "rebuild the SuperNode's store", async (block) => {
      expect(await admin(block)).toContain("builds");
    });

    step("docs/guides/RECOVERY.md", "create-keys.sh", "create the access keys again", async (block) => {
      await admin(block);
      expect(await admin("quorumfs key list")).toMatch(/^ci /m);
      await expectServing();
    });

    step("docs/guides/SECURITY.md", "old-authority", "replace the authority", async (block) => {
      const env = await adminKey();
      const edits = editing({ JOIN: /^qfs1-\S+$/m.exec(await host(11).run(block, { env }))?.[0] ?? "" });
      const restart = "editor /etc/quorumfs/datanode.env; systemctl restart quorumfs-datanode@7001";
      await Promise.all(machines().map((machine) => machine.run(restart, edits)));
      await host(11).run("editor /etc/quorumfs/s3.env; systemctl restart quorumfs-s3", edits);
      await expectServing();
    });

    step(
      "docs/guides/NODES.md",
      "systemctl try-restart",
      "change the address of the SuperNode's machine",
      async (block) => {
        await admin("ip address del 10.0.0.11/24 dev eth0; ip address add 10.0.0.21/24 dev eth0");
        for (const machine of machines()) await machine.run(block);
      },
    );

    step("docs/guides/NODES.md", "login 10.0.0.21:7000", "log in at the new address", async (block) => {
      await host(11).run(block, { env: await adminKey() });
      expect(await admin("quorumfs node list")).toMatch(/10.0.0.21:7001 .* up /);
      expect(await admin("ls .config/quorumfs/logins")).toBe("10.0.0.21_7000.json");
      await expectServing("10.0.0.21");
    });
  });
}
