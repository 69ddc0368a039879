/** docs/OPERATIONS.md from the installation to an upgrade, with the units that the package ships (see bin/systemctl). */
import { expect } from "@jest/globals";
import { isInstalled } from "../../../../../scripts/test-programs.mjs";
import type { Installation } from "../installation.js";
import { type Block, notRun } from "./blocks.js";
import { describeHosts, type Host } from "./hosts.js";

const page = "docs/OPERATIONS.md";
const confirm = [[/\[y\/N\]/, "y"]] as const;

export function describeServices(installation: Installation): void {
  describeHosts("services", { installation, numbers: [11, 12, 13, 14] }, (host, step) => {
    const machines = (): readonly Host[] => [host(11), host(12), host(13)];
    const admin = async (script: Block | string): Promise<string> => (await host(11).run(script)).trim();
    const editing = (settings: Readonly<Record<string, string>>) => ({
      env: {
        EDITS: Object.entries(settings)
          .map(([name, value]) => `QUORUMFS_${name}=${value}`)
          .join(" "),
      },
    });
    const nodeAt = ({ address }: Host): Promise<string> =>
      admin(`quorumfs node list -o json | jq '.[] | select(.address == "${address}:7001").id'`);
    const adminKey = async () => {
      const query = "jq -r '.accessKey, .secretKey' /var/lib/quorumfs/supernode/admin-login.json";
      const [accessKey = "", secretKey = ""] = (await admin(query)).split("\n");
      return { QUORUMFS_ACCESS_KEY: accessKey, QUORUMFS_SECRET_KEY: secretKey };
    };
    let join = "";
    let startDataNode: (machine: Host, token: string) => Promise<unknown>;
    /** The key `ci`, as curl takes it. */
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

    step(page, "systemd-sysusers", "1. install", async (block) => {
      // The hosts use the shared installation, which was made by the same line in the README.
      const rest = block.fill({ "npm install --global ./quorumfs-[0-9]*.tgz": "" });
      await Promise.all([...machines(), host(14)].map((machine) => machine.run(rest)));
    });

    step(page, "enable --now quorumfs-supernode", "2. start the SuperNode", async (block) => {
      const output = await host(11).run(block, editing({ HOST: "10.0.0.11" }));
      join = /^qfs1-\S+@10.0.0.11:7000$/m.exec(output)?.[0] ?? "";
      expect(join).not.toBe("");
    });

    step(page, "enable --now quorumfs-datanode", "3. start the DataNodes", async (block) => {
      startDataNode = (machine, token) => {
        const { address } = machine;
        return machine.run(
          block,
          editing({ JOIN: token, HOST: address, METRICS_HOST: address, ZONE: `rack-${address}` }),
        );
      };
      await Promise.all(machines().map((machine) => startDataNode(machine, join)));
    });

    step(page, "enable --now quorumfs-s3", "4. start a gateway", (block) =>
      host(11).run(block, editing({ JOIN: join })),
    );

    step(page, /^quorumfs status\nquorumfs doctor$/m, "5. check the cluster", async (block) => {
      expect(await admin(block)).toMatch(/ok +tls +required/);
      await host(12).until("curl -fsS http://10.0.0.11:7180/healthz");
    });

    if (isInstalled("nft")) {
      step(page, "nft add table", "the firewall leaves metrics to Prometheus", async (block) => {
        const health = "curl -fsS --connect-timeout 1 http://10.0.0.11:7101/healthz";
        await host(12).run(health);
        await Promise.all(machines().map((machine) => machine.run(block)));
        expect(await host(12).attempt(health)).toMatchObject({ code: 28 });
        await host(14).run(`ip address add 10.0.0.20/24 dev eth0; ${health} --interface 10.0.0.20`);
      });
    } else notRun(page, "nft add table", "nft is not installed");

    step("docs/SECURITY.md", "quorumfs key create ci", "create access keys", async (block) => {
      const [, accessKey, secretKey] = /access key +(\S+)[^]*?secret[ a-z]* +(\S+)/i.exec(await admin(block)) ?? [];
      s3User = `${accessKey}:${secretKey}`;
      await admin("quorumfs bucket create builds; echo kept | quorumfs put - builds/ci/a");
      await expectServing();
    });

    let old = "";

    notRun(page, "--disks /mnt", "needs disks; processes/disks.test.ts runs it on directories");
    notRun(page, "quorumfs token > /mnt", "needs disks; processes/disks.test.ts runs it on directories");

    step(page, "mount the new disk", "replace a disk after the first token has expired", async (block) => {
      old = await nodeAt(host(12));
      await host(12).run(
        "editor /etc/quorumfs/datanode.env",
        editing({ JOIN: await admin("quorumfs token --valid 1ms") }),
      );
      await host(12).run(block, editing({ JOIN: await admin("quorumfs token") }));
    });

    step(page, "node remove OLD", "remove the old disk's node", async (block) => {
      await host(11).converse(block.fill({ OLD: old }), confirm);
      expect(await nodeAt(host(12))).not.toBe(old);
      await expectServing();
    });

    step(page, "QUORUMFS_RESEED_FROM", "rebuild the SuperNode's store", async (block) => {
      expect(await admin(block)).toContain("builds");
    });

    step(page, "create-keys.sh", "create the access keys again", async (block) => {
      await admin(block);
      expect(await admin("quorumfs key list")).toMatch(/^ci /m);
      await expectServing();
    });

    step("docs/SECURITY.md", "old-authority", "replace the authority", async (block) => {
      const env = await adminKey();
      const edits = editing({ JOIN: /^qfs1-\S+$/m.exec(await host(11).run(block, { env }))?.[0] ?? "" });
      const restart = "editor /etc/quorumfs/datanode.env; systemctl restart quorumfs-datanode@7001";
      await Promise.all(machines().map((machine) => machine.run(restart, edits)));
      await host(11).run("editor /etc/quorumfs/s3.env; systemctl restart quorumfs-s3", edits);
      await expectServing();
    });

    step(page, "node replace OLD NEW", "replace a machine", async (block) => {
      const lost = await nodeAt(host(13));
      await host(13).run("systemctl stop quorumfs-datanode@7001");
      await startDataNode(host(14), await admin("quorumfs token"));
      await host(11).until("quorumfs node list | grep 10.0.0.14:7001");
      await host(11).converse(block.fill({ OLD: lost, NEW: await nodeAt(host(14)) }), confirm);
      await expectServing();
    });

    step(page, "systemctl restart quorumfs-supernode", "restart a machine for an upgrade", async (block) => {
      // The install is left out as in step 1.
      await admin(block.fill({ "npm install --global ./quorumfs-VERSION.tgz": "" }));
      await expectServing();
    });

    step(page, "systemctl try-restart", "change the address of the SuperNode's machine", async (block) => {
      await admin("ip address del 10.0.0.11/24 dev eth0; ip address add 10.0.0.21/24 dev eth0");
      for (const machine of [...machines(), host(14)]) await machine.run(block);
    });

    step(page, "login 10.0.0.21:7000", "log in at the new address", async (block) => {
      await host(11).run(block, { env: await adminKey() });
      expect(await admin("quorumfs node list")).toMatch(/10.0.0.21:7001 .* up /);
      expect(await admin("ls .config/quorumfs/logins")).toBe("10.0.0.21_7000.json");
      await expectServing("10.0.0.21");
    });
  });
}
