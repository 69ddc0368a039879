/** Backups on disks that are full, not mounted, or another user's. */
import { execFile, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "@jest/globals";
import { binary, startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { describeIf } from "@quorumfs/test-support/needs";
import { otherUser } from "@quorumfs/test-support/other-user";

const mayMount = process.getuid?.() === 0 && spawnSync("unshare", ["-m", "true"]).status === 0;

describeIf(mayMount, "root, and a mount namespace")("a backup in a directory", () => {
  let cluster, fs, bench;

  beforeAll(async () => {
    cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
    fs = await cluster.client();
    await fs.put("files/a", randomBytes(100_000));
  });
  afterAll(() => cluster.close());
  beforeEach(() => void (bench = new CliBench(fs)));
  afterEach(() => bench.close());

  /** Runs a script with mounts of its own. Each `backup` in it prints its error, if any, and its exit code. */
  async function shell(script: string): Promise<string[]> {
    const env = { PATH: process.env["PATH"], HOME: bench.directory, QUORUMFS_ENDPOINT: cluster.endpoints.join() };
    const backup = `backup() { "${process.execPath}" "${binary("client")}" backup "$@" 2>said >&2 && echo 0 || echo $? $(cat said); }`;
    const args = ["-m", "sh", "-ec", `${backup}\nmkdir disk\n${script}`];
    return (await promisify(execFile)("unshare", args, { env, cwd: bench.directory })).stdout.trim().split("\n");
  }

  const unmounted = expect.stringMatching(/^4 .*no disk is mounted at \S+\/disk; mount it/);
  const gone = expect.stringMatching(/^4 .*no longer has its backup; mount its disk/);

  test.each(["ours", "minios/_quorumfs"])(
    "is not begun anew in a recreated container with data in %s",
    async (data) => {
      const said = await shell(`
      export QUORUMFS_IMAGE_VOLUMES=$PWD/ours,$PWD/minios;  mkdir -p ${data} backup bare
      contained() { export HOME=$(mktemp -dp $PWD);  mount --bind $1 backup;  backup create backup files;  umount backup; }
      mount -t tmpfs first disk;  mkdir disk/quorumfs;  contained disk/quorumfs;  umount disk
      mkdir disk/quorumfs;  contained disk/quorumfs;  ls disk/quorumfs
      touch bare/.other;  contained bare;  ls bare`);
      expect(said).toEqual(["0", expect.stringMatching(/^4 .*mount it and restart the container/), gone]);
    },
  );

  test("is continued only if it is one that this path has had, and disks can take turns", async () => {
    const said = await shell(`
      backup create stray files;  backup create disk files
      swap() { mv disk away;  mv stray disk;  mv away stray; }
      swap;  backup create disk files;  backup create disk files --new-place
      swap;  backup create disk files`);
    expect(said).toEqual(["0", "0", expect.stringMatching(/^4 .*has another backup/), "0", "0"]);
  });

  test("is not begun anew while its disk is away, but with --new-place or --allow-unmounted", async () => {
    const said = await shell(`
      ln -s disk link
      mount -t tmpfs first disk;  backup create disk files;  umount disk
      backup create link/other files;  ls disk
      mount -t tmpfs second disk;  backup create disk files;  backup create disk files --new-place;  umount disk
      backup create disk files --allow-unmounted
      backup create disk files`);
    expect(said).toEqual(["0", unmounted, gone, "0", "0", "0"]);
  });

  test("is not begun at all while a disk that /etc/fstab names is away", async () => {
    const said = await shell(`
      mount -t tmpfs etc /etc;  printf '# /dev/a %s xfs\\nLABEL=b\\t%s/disk/ ext4 nofail\\n' $PWD $PWD > /etc/fstab
      backup create disk files;  ls disk
      backup create disk-2 files`);
    expect(said).toEqual([unmounted, "0"]);
  });

  test("does not take a directory that a sandbox has mounted on itself for a disk", async () => {
    const said = await shell(`
      sandboxed() { mount --bind $1 $1;  backup create $1 files;  umount $1; }
      sandboxed disk;  backup create disk files
      mount -t tmpfs first disk;  mkdir disk/b;  sandboxed disk/b;  backup create disk/b files;  umount disk
      sandboxed disk
      mount -t tmpfs etc /etc;  mkdir own;  printf '/swapfile none swap sw\\n%s %s none bind\\n' $PWD/own $PWD/own > /etc/fstab
      sandboxed own`);
    expect(said).toEqual(["0", "0", "0", "0", unmounted, "0"]);
  });

  test("can be verified, restored and pruned on a full disk", async () => {
    const said = await shell(`
      mount -t tmpfs -o size=1m full disk
      backup create disk/b files;  backup create disk/b files
      mkdir -p disk/b/packs/00;  ! cat /dev/zero > disk/b/packs/00/${"0".repeat(64)}
      backup create disk/b files
      backup restore disk/b files --to from-full
      backup prune disk/b --keep-last 1;  ls disk/b/packs/*/* disk/b/snapshots/*.json | wc -l
      backup create disk/b files;  backup verify disk/b`);
    expect(said).toEqual(["0", "0", expect.stringContaining("the disk is full"), "0", "0", "2", "0", "0"]);
  });

  test("stays its owner's after a run as root, who gives away nothing outside it", async () => {
    const said = await shell(`
      chown ${otherUser}:${otherUser} disk
      backup create disk files;  backup create disk files --full;  backup prune disk --keep-last 1
      find disk ! -user ${otherUser} -o ! -group ${otherUser}
      mkdir outside;  rm -r disk/packs;  ln -s ../outside disk/packs
      backup create disk files;  find outside -user ${otherUser}`);
    expect(said).toEqual(["0", "0", "0", "0"]);
  });
});
