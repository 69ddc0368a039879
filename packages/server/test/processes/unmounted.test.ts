/** Servers that boot without their drives, on real mounts in a namespace of the test's own. It needs Linux and root. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeAll, beforeEach, expect, jest, test } from "@jest/globals";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, clone, Program } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";
import { canRunContainers, Container, credentials } from "../support/container.js";

jest.setTimeout(600_000);

const ready = /^ready /m;
const waits = (point: string) => new RegExp(`waiting-for-drive .*the drive of \\S*${point} is not mounted`);

describeIf(canRunContainers, "the right to make namespaces")("without its drive", () => {
  let directory: string;
  let port: number;
  let namespace: ReturnType<typeof spawn>;

  beforeAll(buildOnce, buildTimeoutMs);

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), "quorumfs-unmounted-"));
    port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
    namespace = spawn("unshare", ["--mount", "sh", "-c", "echo; exec cat"]);
    await once(namespace.stdout, "data");
    const enter = `#!/bin/sh\nexec nsenter --target ${namespace.pid} --mount env --chdir="${directory}/$WORKING_DIRECTORY" "$@"\n`;
    writeFileSync(join(directory, "enter"), enter, { mode: 0o755 });
    await sh(`mkdir -p home var-tmp drives/{1,2,3,new} mnt/disk{1,2,3};  touch fstab
      mount --bind fstab /etc/fstab;  mount --bind var-tmp /var/tmp
      for drive in drives/*; do mount -t tmpfs -o size=1g drive $drive; done`);
  });

  afterEach(async () => {
    namespace.stdin.end();
    await once(namespace, "close");
    rmSync(directory, { recursive: true, force: true });
  });

  async function sh(script: string): Promise<string> {
    return (await promisify(execFile)("./enter", ["bash", "-ec", script], { cwd: directory })).stdout.trim();
  }

  function start(name: "server" | "datanode" | "supernode", line: string, variables = {}): Program {
    const ports = [`--port=${port}`, ...(name === "server" ? [`--s3-port=${port + 181}`] : [])];
    const environment = {
      HOME: join(directory, "home"),
      XDG_STATE_HOME: "",
      MINIO_ROOT_USER: credentials.user,
      MINIO_ROOT_PASSWORD: credentials.password,
      ...variables,
    };
    return new Program(binary(name), [...line.split(" "), ...ports], environment, directory, ["./enter"]);
  }

  const s3 = (path: string, flags = "") =>
    sh(`curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -u ${credentials.user}:${credentials.password} \
      -H x-amz-content-sha256:UNSIGNED-PAYLOAD ${flags} http://127.0.0.1:${port + 181}/${path}`);

  async function storeNote(server: Program): Promise<void> {
    await using _stopped = server;
    await server.said(ready);
    await s3("notes", "-X PUT");
    await s3("notes/a", "-X PUT -d milk");
  }

  /** One of three machines, whose drives are in `mnt/NUMBER`. @param pools the drives' names, such as `disk{1...2}` */
  function startMachine(number: number, ...poolsAndFlags: readonly string[]): Program {
    const args = poolsAndFlags.map((one) =>
      one.startsWith("--") ? one : `http://127.0.0.{1...3}/proc/self/cwd/${one}`,
    );
    const own = { WORKING_DIRECTORY: `mnt/${number}`, MINIO_ADDRESS: `127.0.0.${number}:${port + 181}` };
    return start("server", `server ${args.join(" ")} --host 127.0.0.${number}`, own);
  }

  const allSay = (machines: readonly Program[], text: RegExp) => Promise.all(machines.map((one) => one.said(text)));
  const filesOnSystemDisk = () => sh("find mnt -mindepth 2");

  test("a server with one drive and no home waits, answers nothing, and serves its objects when the drive comes", async () => {
    const startServer = () => start("server", "server mnt/disk1/data", { HOME: "/proc/none" });
    await sh("mount --bind drives/1 mnt/disk1");
    await storeNote(startServer());
    await sh("umount mnt/disk1");

    await using server = startServer();
    await server.said(waits("mnt/disk1"));
    for (const check of [`${port + 90}/readyz`, `${port + 181}/minio/health/live`])
      await expect(fetch(`http://127.0.0.1:${check}`)).rejects.toThrow("fetch failed");
    expect(await filesOnSystemDisk()).toBe("");
    await sh("mount --bind drives/1 mnt/disk1");
    await server.said(ready);
    expect(await s3("notes/a")).toBe("milk");
  });

  test("a running server whose only drive is unmounted ends with the reason, and no stack trace", async () => {
    await sh("mount --bind drives/1 mnt/disk1");
    await using server = start("server", "server mnt/disk1/data");
    await server.said(ready);
    await sh("umount --lazy mnt/disk1");
    expect(await server.ended).not.toBe(0);
    expect(server.stderr).toMatch(/the disk has failed or is no longer mounted: .*mnt\/disk1/);
    expect(server.stderr).not.toMatch(/^ +at /m);
  });

  test("a server waits although its other roles have written below the mount point", async () => {
    const startServer = () => start("server", "server mnt/disk1/data", { QUORUMFS_ONE_PROCESS: "false" });
    await sh("mount --bind drives/1 mnt/disk1");
    await storeNote(startServer());
    {
      await using running = startServer();
      await running.said(ready);
      await sh("umount --lazy mnt/disk1");
      await running.said(/process-exited process=datanode .*no longer mounted/);
      await running.said(waits("mnt/disk1"));
    }
    const before = await filesOnSystemDisk();
    expect(before).not.toBe("");

    await using server = startServer();
    await server.said(waits("mnt/disk1"));
    expect(await filesOnSystemDisk()).toBe(before);
    await sh("mount --bind drives/1 mnt/disk1");
    await server.said(ready);
    expect(await s3("notes/a")).toBe("milk");
  });

  test("a server waits if its home is on a drive that is missing too", async () => {
    const startServer = () => start("server", "server mnt/disk1/data");
    await sh("mount --bind drives/1 mnt/disk1;  mount --bind drives/2 home");
    await storeNote(startServer());
    await sh("umount mnt/disk1 home");
    await using server = startServer();
    await server.said(waits("mnt/disk1"));
    expect(await filesOnSystemDisk()).toBe("");
  });

  test("a mount that shows another directory is waited for if that is empty, as without a subvolume", async () => {
    const startServer = () => start("server", "server mnt/disk1");
    await sh("mkdir drives/1/@data drives/2/bare;  mount --bind drives/1/@data mnt/disk1");
    await storeNote(startServer());
    await sh("umount mnt/disk1;  mount --bind drives/2/bare mnt/disk1");
    {
      await using server = startServer();
      await server.said(waits("mnt/disk1"));
      expect(await filesOnSystemDisk()).toBe("");
    }
    await sh("umount mnt/disk1;  mv drives/1/@data drives/1/moved;  mount --bind drives/1/moved mnt/disk1");
    await using moved = startServer();
    await moved.said(ready);
    expect(await s3("notes/a")).toBe("milk");
  });

  test("a server with several drives waits for one with its store, and takes the others as they come", async () => {
    const startServer = () => start("server", "server mnt/disk{1...3}/data");
    await sh("for n in 1 2 3; do mount --bind drives/$n mnt/disk$n; done");
    await storeNote(startServer());
    // What 0.8.0 may have left below a drive must not be served.
    await sh("umount mnt/disk?;  mkdir -p mnt/disk3/data/_quorumfs;  echo 1 > mnt/disk3/data/_quorumfs/cluster-id");
    const before = await filesOnSystemDisk();

    await using server = startServer();
    await server.said(waits("mnt/disk2"));
    await sh("mount --bind drives/1 mnt/disk1;  mount --bind drives/2 mnt/disk2");
    await server.said(ready);
    await server.said(/process-exited .*the drive of \S+disk3 is not mounted/);
    expect(await s3("notes/a")).toBe("milk");
    expect(await sh("find mnt/disk3 -mindepth 1")).toBe(before);

    await sh("mount --bind drives/new mnt/disk3");
    await server.said(/server\.disk-filling .*disk3/);
  });

  test("machines that boot without their drives found no cluster, and keep their keys if the first drive is late", async () => {
    const mount = (disk: number) => sh(`for n in 1 2 3; do mount --bind drives/$n-${disk} mnt/$n/disk${disk}; done`);
    await sh(`mkdir -p mnt/{1,2,3}/disk{1,2} drives/{1,2,3}-{1,2}
      for drive in drives/?-?; do mount -t tmpfs -o size=1g drive $drive; done`);
    await using running = new AsyncDisposableStack();
    const boot = (numbers: readonly number[]) =>
      numbers.map((number) => running.use(startMachine(number, "disk{1...2}")));
    await Promise.all([1, 2].map(mount));
    const first = boot([1, 2, 3]);
    await allSay(first, ready);
    await s3("notes", "-X PUT");
    await s3("notes/a", "-X PUT -d milk");
    await Promise.all(first.map((machine) => machine[Symbol.asyncDispose]()));
    await sh("umount mnt/?/disk?");

    // The third machine stays off, so the cluster has no other way back.
    const second = boot([1, 2]);
    await allSay(second, waits("disk1"));
    expect(await sh("find mnt -mindepth 3")).toBe("");
    await mount(2);
    await allSay(second, /server\.directory-rebuilt/);
    await mount(1);
    await allSay(second, /disk1 is back/);
    await Promise.all(second.map(({ ended }) => ended));

    // Without the third machine, they would wait for an operator.
    await allSay(
      [1, 2].map((number) => running.use(startMachine(number, "disk{1...2}", "--witness-wait=0"))),
      ready,
    );
    expect(await s3("notes/a")).toBe("milk");
  });

  test("a machine with one drive takes a second one by the manual's steps, and keeps its DataNode", async () => {
    const [, move] = /`(mkdir _server .*?)`/.exec(readFileSync(`${clone}docs/guides/FROM-MINIO.md`, "utf8"));
    await sh(`mkdir -p mnt/{1,2,3}/disk1 mnt/1/disk2;  head -c 3000000 /dev/urandom > large
      mount --bind drives/1 mnt/1/disk1;  mount --bind drives/new mnt/1/disk2`);
    await using running = new AsyncDisposableStack();
    const machines = [1, 2, 3].map((number) => running.use(startMachine(number, "disk1")));
    await allSay(machines, ready);
    await s3("notes", "-X PUT");
    await s3("notes/large", "-T large");
    const [, node] = /datanode\.serving node=(\d+)/.exec(machines[0].stderr);
    await machines[0][Symbol.asyncDispose]();
    await sh(`cd mnt/1/disk1;  ${move}`);
    expect(await sh("ls -A mnt/1/disk1/_server/data/datanode")).toBe("");

    const converted = running.use(startMachine(1, "disk1", "disk2"));
    for (const text of [`datanode.serving node=${node} `, /server\.disk-filling .*disk2/, ready, "server.rebalancing"])
      await converted.said(text);
    await s3("notes/large", "-o copy");
    await sh("cmp large copy");
  });

  test("a SuperNode waits, but not on a new drive, an emptied one, or once its note is deleted", async () => {
    const startSuperNode = () => start("supernode", "--data-dir link/data --console-port off");
    await sh("ln -s mnt/disk1/top link;  mkdir drives/{1,new}/top");
    for (const change of [
      "mount --bind drives/1 mnt/disk1",
      "rm -r link/data",
      "umount mnt/disk1;  mount --bind drives/new mnt/disk1",
    ]) {
      await sh(change);
      await using started = startSuperNode();
      await started.said(ready);
      expect(started.stderr).not.toContain("waiting-for-drive");
    }

    await sh("umount mnt/disk1");
    await using superNode = startSuperNode();
    await superNode.said(waits("mnt/disk1"));
    await sh(`mkdir mnt/disk1/top;  rm ${/ delete ([^\s"]+)/.exec(superNode.stderr)[1]}`);
    await superNode.said(ready);
  });

  test.each([
    ["server", "--data-dir mnt/disk1/data"],
    ["datanode", "--data-dir node --disks mnt/disk1,mnt/disk2 --supernode 127.0.0.1:1"],
  ] as const)("a %s with %s that remembers nothing waits for what /etc/fstab names", async (name, line) => {
    await sh('echo "LABEL=a $PWD/mnt/disk1 xfs nofail" > fstab;  mount --bind drives/new mnt/disk2');
    await using service = start(name, line);
    await service.said(waits("mnt/disk1"));
    expect(service.stderr).toContain("take it out of /etc/fstab");
    expect(await filesOnSystemDisk()).toBe("");
  });

  test("a container that Compose has recreated ends, so that a restart can bring the drive", async () => {
    // To a container, a missing drive shows as a longer path to its directory.
    const [onDrive, bare, anonymous] = ["data", `mnt/disk1${directory}/data`, "anonymous"].map((name) =>
      join(directory, name),
    );
    await sh(`mkdir -p ${onDrive} ${bare} ${anonymous}`);
    const run = (drive: string) =>
      new Container({
        scratch: directory,
        volumes: { "/data": drive, "/var/lib/quorumfs": anonymous },
        command: ["server", "/data"],
        variables: { MINIO_ROOT_USER: credentials.user, MINIO_ROOT_PASSWORD: credentials.password },
      });
    {
      await using first = run(onDrive);
      await first.said(ready);
    }
    await using second = run(bare);
    await second.said(waits("/data"));
    expect(await second.ended).not.toBe(0);
    expect(second.output).toContain("only after a restart");
    expect(await sh(`ls -A ${bare}`)).toBe("");
  });
});
