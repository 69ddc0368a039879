/** Follows docs/guides/ONE-MACHINE.md on host 11. Host 12 is the application. */
import { expect } from "@jest/globals";
import type { Installation } from "../installation.js";
import { notRun } from "./blocks.js";
import { describeHosts } from "./hosts.js";

const page = "docs/guides/ONE-MACHINE.md";

export function describeProduction(installation: Installation): void {
  describeHosts("in production", { installation, numbers: [11, 12] }, (host, step) => {
    let [user, start] = ["", ""];
    const curl = (rest: string) => host(12).run(`curl -fsS --cacert trusted.pem ${rest}`);
    const report = (flags = "") =>
      curl(`--aws-sigv4 aws:amz:us-east-1:s3 --user '${user}' -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \\
        ${flags} https://s3.example.com:9000/app/report.pdf`);

    // The hosts use the shared installation, which the same line of the README has made.
    step(page, "systemd-sysusers", "install", (block) =>
      host(11).run(block.fill({ "npm install --global ./quorumfs-[0-9]*.tgz": "" })),
    );

    step(page, "QUORUMFS_TLS_CERT", "serve S3 and the console with a certificate that clients know", async (block) => {
      start = block.text;
      const input = await host(11).run(`
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3.example.com \\
          -addext subjectAltName=DNS:s3.example.com -keyout privkey.pem | tee fullchain.pem`);
      await host(12).run("cat > trusted.pem; echo 10.0.0.11 s3.example.com >> /etc/hosts", { input });
      await host(11).run(block);
      expect(await curl("https://s3.example.com:7080/")).toContain("<html");
      await curl("https://s3.example.com:9000/minio/health/cluster");
    });

    step(page, "key create app", "give an application a key", async (block) => {
      const pair = /access key +(\S+)[^]*?secret[ a-z]* +(\S+)/i.exec(await host(11).run(block)) ?? [];
      user = pair.slice(1).join(":");
      await report("-X PUT -d figures");
    });

    step(page, "quorumfs-backup.timer", "only a complete backup is reported to the monitor", async (block) => {
      await host(11).run(`echo BACKUP_PING_URL=http://127.0.0.1:8000/ >> /etc/quorumfs/backup.env`);
      await host(11).serve(`node -e '
        http.createServer((_, answer) => fs.appendFile("pings", "ping", () => answer.end()))
          .listen(8000, "127.0.0.1", () => console.log("ready to count"))'`);
      const unmounted = block.fill({ "install -d -m 0700 -o quorumfs /mnt/backup/quorumfs": "" });
      await expect(host(11).run(unmounted)).rejects.toThrow("cannot write /mnt/backup/quorumfs");
      await host(11).run(block);
      expect(await host(11).run("cat pings")).toBe("ping");
    });

    step(page, "backup get", "get a file back", async (block) => {
      await host(11).run(block.fill({ "systemctl start quorumfs-backup": "" }));
      expect(await host(11).run("cat report.pdf")).toBe("figures");
    });

    step(page, "--new-place", "start a backup on a new disk, but never by itself", async (block) => {
      await host(11).run("rm -r /mnt/backup/quorumfs/*");
      await expect(host(11).run("systemctl start quorumfs-backup")).rejects.toThrow("no longer has its backup");
      await host(11).run(block);
      await host(11).run("systemctl start quorumfs-backup");
    });

    notRun(
      page,
      "systemctl restart",
      "the same commands as in docs/guides/UPGRADE.md, which servers.ts runs on one machine",
    );

    step(page, "backup restore", "after a lost disk, restore the files and the application's key", async (block) => {
      await host(11).run("systemctl stop quorumfs-server; rm -r /var/lib/quorumfs/server ~/.config ~/.cache");
      await host(11).run(start);
      await host(11).run(block);
      expect(await report("--retry 10 --retry-all-errors")).toBe("figures");
    });
  });
}
