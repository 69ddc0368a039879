/** The manual's installation from the archive, and the server's unit, under real systemd: in a container without Node.js. */
import { afterAll, expect, test } from "@jest/globals";
import { block } from "../install/manual/blocks.js";
import { timeoutMs } from "../install/shell.js";
import { baseImage, type Engine } from "./engine.js";

// These would change the machine's kernel or its console.
const masked =
  `systemd-sysctl systemd-binfmt systemd-modules-load systemd-random-seed systemd-pstore getty.target console-getty
  proc-sys-fs-binfmt_misc.automount sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount`.replace(
    "\n",
    "",
  );

const dockerfile = `
FROM ${baseImage}
RUN apt-get update && apt-get install --yes --no-install-recommends systemd curl openssl && systemctl mask ${masked}
RUN rm /usr/local/bin/node
COPY *.tar.gz /root/
WORKDIR /root
CMD ["/lib/systemd/systemd"]`;

export const buildMachine = `
  context=$(mktemp -d); trap 'rm -r "$context"' EXIT
  NODE_LICENSE="$PWD/LICENSE" node scripts/release.mjs --only archive "$context"
  echo '${dockerfile}' > "$context/Dockerfile"
  docker build --tag machine "$context"`;

const manual = (part: string | RegExp) => block("docs/guides/OPERATIONS.md", part);

export function testSystemd(engine: Engine): void {
  const run = (script: string) => engine.run('docker exec machine bash -ec "$(cat)"', script);
  const property = async (name: string) => (await run(`systemctl show quorumfs-server --value -p ${name}`)).trim();
  const until = (condition: string) =>
    run(`until ${condition}; do [ $SECONDS -lt 300 ] || { journalctl -n 50 --no-pager; exit 1; }; sleep 1; done`);
  const ready = () => until("curl -fs http://10.0.0.11:7090/readyz");
  afterAll(() => engine.clear(), timeoutMs);

  test(
    "the manual's commands install and start the server, inside the unit's sandbox",
    async () => {
      await engine.run(`
          docker network create --subnet 10.0.0.0/24 machines > /dev/null || true
          docker run --detach --tty --name machine --network machines --ip 10.0.0.11 --systemd=always --cap-add SYS_ADMIN machine`);
      await until("systemctl is-active multi-user.target");
      await run(manual("--strip-components").text);
      const install = manual("systemd-sysusers").fill({
        "npm install --global ./quorumfs-[0-9]*.tgz": "",
        '"$(npm root --global)/quorumfs/deploy/systemd"': "/opt/quorumfs/deploy/systemd",
      });
      await run(`${install.text}\nquorumfs secret > secret`);
      await run(manual("enable --now").fill({ editor: "sed -i '/^QUORUMFS_PEERS=/s/,.*//'" }).text);
      await ready();
      expect(await run(manual(/^quorumfs status\nquorumfs doctor$/m).text)).toContain("0 errors");
      await run("seq 1000000 | quorumfs put - files/a");

      const pid = await property("MainPID");
      expect(await run(`cat /proc/${pid}/status`)).toMatch(/^CapBnd:\s+0+$[^]*^NoNewPrivs:\s+1$/m);
      expect(await run(`stat -c %U /proc/${pid}`)).toBe("quorumfs\n");
      expect(await run(`awk '$5 == "/" { print $6 }' /proc/${pid}/mountinfo`)).toMatch(/^ro,/);
    },
    timeoutMs,
  );

  test(
    "the nightly backup runs inside its sandbox, and shows as failed without its volume",
    async () => {
      await run(block("docs/guides/ONE-MACHINE.md", "quorumfs-backup.timer").text);
      await run("quorumfs backup get /mnt/backup/quorumfs files/a - | cmp - <(seq 1000000)");
      expect(await run("systemctl list-timers")).toMatch(/04:00:00.*quorumfs-backup/);
      await run(
        "echo 'BACKUP_PING_URL=http://10.0.0.11:7090/healthz' >> /etc/quorumfs/backup.env; systemctl start quorumfs-backup",
      );
      await run("mv /mnt/backup /mnt/away; ! systemctl start quorumfs-backup");
      expect(await run("systemctl --failed")).toContain("quorumfs-backup.service");
    },
    timeoutMs,
  );

  test(
    "a killed server is started again, and a stopped one ends cleanly",
    async () => {
      await run(`kill -KILL ${await property("MainPID")}`);
      await until("systemctl show quorumfs-server -p NRestarts | grep =1");
      await ready();
      await run("quorumfs cat files/a | cmp - <(seq 1000000); systemctl stop quorumfs-server");
      expect(await property("Result")).toBe("success");
    },
    timeoutMs,
  );

  test(
    "an invalid setting stops the service for good, and the journal says why",
    async () => {
      await run("echo QUORUMFS_SUPERNODES=2 >> /etc/quorumfs/server.env; systemctl start quorumfs-server");
      await until("systemctl is-failed quorumfs-server");
      expect(await property("ExecMainStatus")).toBe("2");
      await until("journalctl -u quorumfs-server | grep 'supernodes must be'");
    },
    timeoutMs,
  );
}
