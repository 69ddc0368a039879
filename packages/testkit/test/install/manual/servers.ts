/**
 * Tests `quorumfs-server`: the README's three machines, and the procedures that use the package's systemd unit.
 */
import { expect, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import type { Installation } from "../installation.js";
import { timeoutMs } from "../shell.js";
import { type Block, notRun } from "./blocks.js";
import { describeHosts, editing, type Host } from "./hosts.js";
import { securitySteps } from "./security.js";

const three = "10.0.0.11,10.0.0.12,10.0.0.13";

/** An S3 request by a client that trusts only the cluster's authority. */
const s3 = (user: string, rest: string): string =>
  `curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user '${user}' -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' ${rest}`;

/**
 * On a busy machine, the SuperNodes may change their leader during a command. This wrapper retries it, as an operator
 * would. If the first attempt did take effect, the retry finds nothing to do, and later checks verify the result.
 */
const retryingWrapper = `quorumfs() {
  local code=0 repeated=""
  for _ in 1 2 3 4 5 6 7 8; do
    command quorumfs "$@" && return || code=$?
    case $code$repeated in 5* | 9*) repeated=-again ;; [34]-again) return 0 ;; *) break ;; esac
  done
  return $code
}`;

export function describeServers(installation: Installation): void {
  describeHosts("servers", { installation, numbers: [11, 12, 13, 14] }, (host, step) => {
    const admin = async (script: Block | string): Promise<string> => (await host(11).run(script)).trim();
    const change = ({ text }: Block): Promise<string> =>
      admin(`${retryingWrapper}\n${text.replace(/^quorumfs (layout|node) .*/gm, "$& --yes")}`);
    const threeVoters = () => host(11).until("quorumfs supernode list 2>&1 | grep '3 of 3'");
    const copySecret = async (): Promise<unknown> => {
      const input = await host(11).run("cat secret");
      return Promise.all([host(12), host(13), host(14)].map((machine) => machine.run("cat > secret", { input })));
    };
    const readyz = ({ address }: Host): string => `curl -sS http://${address}:7090/readyz`;
    const ready = (machine: Host) => machine.until(`${readyz(machine)} | grep '"ready"'`);
    const nodeAt = ({ address }: Host): Promise<string> =>
      admin(`quorumfs node list -o json | jq '.[] | select(.address == "${address}:7001").id'`);
    let startService: (machine: Host, peers: string) => Promise<unknown>;
    let ci = { accessKey: "", secretKey: "" };

    const expectServing = async (gateway: Host): Promise<void> => {
      expect(await admin("quorumfs wait --in-sync --timeout 2m -q; quorumfs cat builds/ci/a")).toBe("kept");
      const request = `--cacert /var/lib/quorumfs/server/s3/tls/authority.pem https://${gateway.address}:9000/builds/ci/a`;
      expect(await host(11).until(s3(`${ci.accessKey}:${ci.secretKey}`, request))).toBe("kept\n");
    };

    step("README.md", "quorumfs secret", "start three machines, with the first one last", async (block) => {
      const [secret, server, login, apply] = block.split(4);
      await admin(secret);
      await copySecret();
      const servers = [host(13).start(server), host(12).start(server)];
      await servers[0].said(/server\.waiting .*10.0.0.11:7000 does not answer/);
      servers.push(host(11).start(server));
      await Promise.all(servers.map((job) => job.said(/^ready /m)));
      await host(14).run(login);
      await host(14).run(
        `${retryingWrapper}\necho '${apply.text.replace(/.*for example: /, "")}' > buckets.yaml; ${apply.text}`,
      );
      await host(14).run("echo hello | quorumfs put - app/a");
      await Promise.all(servers.map((job) => job.stop()));
    });

    step(
      "docs/guides/OPERATIONS.md",
      "QUORUMFS_BUCKETS",
      "one machine takes its key and bucket from the environment",
      async (block) => {
        const server = await host(14).serve(block);
        const request = (rest: string) => s3("app:change-this-secret", `${rest} http://127.0.0.1:9000/uploads/a`);
        expect(await host(14).run(`${request("-X PUT -d hello")}; ${request("")}`)).toBe("hello");
        await server.stop();
      },
    );

    step("docs/guides/OPERATIONS.md", "systemd-sysusers", "install", async (block) => {
      await admin("quorumfs secret > secret");
      await copySecret();
      // Skip the install: the hosts use the shared installation, which the same README line has made.
      const rest = block.fill({ "npm install --global ./quorumfs-[0-9]*.tgz": "" });
      // In the reader's shell, the next block must still find the secret.
      const script = `${rest.text}\ntest -f secret`;
      await Promise.all([host(11), host(12), host(13), host(14)].map((machine) => machine.run(script)));
    });

    step("docs/guides/OPERATIONS.md", "enable --now quorumfs-server", "start the service on one machine", (block) => {
      startService = (machine, peers) => machine.run(block, editing({ PEERS: peers }));
      return startService(host(11), "10.0.0.11");
    });

    step(
      "docs/guides/OPERATIONS.md",
      /^quorumfs status\nquorumfs doctor$/m,
      "log in, and check the cluster",
      async (block) => {
        const output = await host(11).run(block, { env: { QUORUMFS_TIMEOUT: "2m" } });
        expect(output).toMatch(/ok +tls +required/);
        expect(output).toContain("N = 1");
      },
    );

    step("docs/guides/SECURITY.md", "quorumfs key create ci", "create access keys", async (block) => {
      const [, accessKey, secretKey] = /access key +(\S+)[^]*?secret[ a-z]* +(\S+)/i.exec(await admin(block)) ?? [];
      ci = { accessKey, secretKey };
    });

    step("docs/guides/AUDIT.md", "bucket audit builds", "turn on the audit log", admin);

    securitySteps({ host, step, ci: () => ci });

    step("docs/guides/SECURITY.md", "quorumfs secret --key", "make a new secret", async (block) => {
      await admin(block);
      await copySecret();
      await admin("cat secret > /etc/quorumfs/secret");
    });

    step(
      "docs/guides/UPGRADE.md",
      "systemctl restart quorumfs-server",
      "restart, and use the new secret",
      async (block) => {
        // Skip the install, as in the first step.
        await change(block.fill({ "npm install --global ./quorumfs-VERSION.tgz": "" }));
        await ready(host(11));
        await admin("quorumfs login 10.0.0.11 --secret-file secret; quorumfs key revoke admin");
      },
    );

    step(
      "docs/guides/OPERATIONS.md",
      /^quorumfs layout apply --replicas 3$/,
      "grow to three machines",
      async (block) => {
        // While the first machine is down, the two empty ones are a majority, but must not create a new cluster.
        await admin("systemctl stop quorumfs-server");
        await Promise.all([host(12), host(13)].map((machine) => startService(machine, three)));
        await host(12).until(`${readyz(host(12))} | grep '11:7000 does not answer at 10.0.0.11:7090"'`);
        await startService(host(11), three);
        await Promise.all([host(11), host(12), host(13)].map(ready));
        await change(block);
        await expectServing(host(13));
        expect(await admin("quorumfs status")).toContain("N = 3");
      },
    );

    step("docs/guides/SECURITY.md", "-out renewed.pem", "renew the authority's certificate", admin);

    step(
      "docs/guides/SECURITY.md",
      "cp renewed.pem",
      "start with it, while the old login keeps working",
      async (block) => {
        const [machines, input] = [[host(11), host(12), host(13)], await host(11).run("cat renewed.pem")];
        await Promise.all(
          machines.map((one) => one.run("cat > renewed.pem; systemctl stop quorumfs-server", { input })),
        );
        await Promise.all(machines.map((one) => one.run(block).then(() => ready(one))));
        await expectServing(host(13));
        await admin("quorumfs login 10.0.0.11 --secret-file secret");
        expect(await admin("cat .config/quorumfs/logins/10.0.0.11* | jq -r .authority")).toContain(input.trim());
      },
    );

    notRun("docs/guides/NODES.md", "--disks /mnt", "needs disks; processes/disks.test.ts runs it on directories");
    notRun(
      "docs/guides/NODES.md",
      "quorumfs token > /mnt",
      "needs disks; processes/disks.test.ts runs it on directories",
    );

    for (const part of ["quorumfs doctor", "layout apply", "systemctl restart"])
      notRun(
        "docs/guides/MANY-MACHINES.md",
        part,
        "needs twelve machines; processes/fleet.soak.test.ts takes it from the page",
      );

    let old = "";

    step(
      "docs/guides/RECOVERY.md",
      "mount the new disk",
      "the first machine loses its disk, and joins again",
      async (block) => {
        old = await nodeAt(host(11));
        await admin(block);
        await ready(host(11));
        const shares = JSON.parse(await admin("quorumfs layout show -o json")).shares;
        expect(shares).toContainEqual(expect.objectContaining({ node: Number(old), partitions: 0 }));
        await threeVoters();
      },
    );

    step("docs/guides/RECOVERY.md", "node remove OLD", "remove the old disk's node", async (block) => {
      await change(block.fill({ OLD: old }));
      await expectServing(host(11));
    });

    step(
      "docs/guides/AUDIT.md",
      "quorumfs audit accept",
      "accept that the old node's log is missing",
      async (block) => {
        await host(11).until(`! quorumfs node list -o json | jq -e 'any(.id == ${old})'`);
        await admin(block.fill({ "accept 3": `accept ${old}` }));
        await admin("quorumfs audit verify");
      },
    );

    step(
      "docs/guides/RECOVERY.md",
      "node replace OLD NEW",
      "replace a machine by one at another address",
      async (block) => {
        const lost = await nodeAt(host(13));
        await host(13).run("systemctl stop quorumfs-server");
        // A machine stays ready when a peer stops.
        expect(await host(12).run(readyz(host(12)))).toContain('"ready"');
        await startService(host(14), "10.0.0.11,10.0.0.12,10.0.0.14");
        await ready(host(14));
        await change(block.fill({ OLD: lost, NEW: await nodeAt(host(14)) }));
        await threeVoters();
        await expectServing(host(14));
      },
    );

    step(
      "docs/guides/RECOVERY.md",
      "quorumfs supernode reseed",
      "restore all SuperNodes, and mend their store",
      async (block) => {
        const onAll = (script: string) => Promise.all([11, 12, 14].map((number) => host(number).run(script)));
        const store = "/var/lib/quorumfs/server/supernode";
        const whileStopped = async (script: string): Promise<void> => {
          await onAll(`systemctl stop quorumfs-server; ${script}`);
          await onAll("systemctl start quorumfs-server");
        };
        await whileStopped(`cp -a ${store} snapshot`);
        await Promise.all([host(11), host(12), host(14)].map(ready));
        await admin(`${retryingWrapper}\nquorumfs bucket create later; echo new | quorumfs put - later/a`);
        await whileStopped(`rm -r ${store}; cp -a snapshot ${store}`);
        await host(11).until(`${readyz(host(11))} | grep 'supernode reseed'`);
        await host(11).until("(quorumfs doctor || true) | grep 'then run quorumfs supernode reseed'");
        await host(11).until(block.text.trim());
        await expectServing(host(12));
        expect(await admin("quorumfs cat later/a")).toBe("new");
      },
    );

    step(
      "docs/guides/OPERATIONS.md",
      "nft add table",
      "the firewall keeps a DataNode's metrics for Prometheus, and the console open",
      async (block) => {
        const health = "curl -fsS --connect-timeout 1 http://10.0.0.11:7101/healthz";
        await host(12).run(health);
        await admin(block);
        expect(await host(12).attempt(health)).toMatchObject({ code: 28 });
        await host(12).run("curl -ksS https://10.0.0.11:7080/");
        await host(14).run(
          `ip address add 10.0.0.20/24 dev eth0; ${health} --interface 10.0.0.20; ${readyz(host(11))}`,
        );
      },
      testWith("nft"),
    );

    step(
      "docs/guides/RECOVERY.md",
      "RESEED_LOST",
      "lose two machines, and get a SuperNode on the third",
      async (block) => {
        const lost = [await nodeAt(host(12)), await nodeAt(host(14))];
        await Promise.all([host(12), host(14)].map((machine) => machine.run("systemctl stop quorumfs-server")));
        await admin(block.fill({ "10.0.0.13": "10.0.0.11", "1,2": lost.join() }));
        await host(11).until("quorumfs node list | grep '10.0.0.11:7001.* up '");
        expect(await admin(`quorumfs recover start ${lost.join(" ")} --yes; quorumfs cat builds/ci/a`)).toMatch(
          /kept$/,
        );
      },
    );

    test(
      "the server exits with code 2 if one of its processes rejects a setting",
      async () => {
        expect(await host(13).attempt("quorumfs-server --data-dir other --capacity much")).toMatchObject({
          code: 2,
          stderr: expect.stringMatching(/^quorumfs-server: .*much/m),
        });
      },
      timeoutMs,
    );
  });
}
