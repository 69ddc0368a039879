/**
 * Real mounts, used by real programs. It needs `/dev/fuse`. The mounts and their processes live in
 * namespaces of their own, so none can be left behind.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { commandScript } from "@quorumfs/platform";
import { buildOnce, startCluster } from "@quorumfs/test-support";
import { canMountIn, mountNamespaces } from "@quorumfs/test-support/fuse";
import { describeIf, testWith } from "@quorumfs/test-support/needs";
import { describeInSoak, isSoak } from "@quorumfs/test-support/suite";

const timeoutMs = 300_000;
jest.setTimeout(timeoutMs);
const rounds = isSoak ? 30 : 10;
const isRoot = process.getuid?.() === 0;
const namespaces = [...(isRoot ? [] : ["--map-root-user"]), ...mountNamespaces];
let cluster, client, directory, namespace;

/** Runs a script beside the mounts `a` and `b`, and returns its output. */
async function shell(script) {
  const prelude = `set -e; cd ${directory}; quorumfs() { ${process.execPath} ${commandScript("quorumfs")} "$@"; }`;
  const { stdout } = await promisify(execFile)(
    "nsenter",
    [
      "-t",
      String(namespace.pid),
      ...(isRoot ? [] : ["--user", "--preserve-credentials"]),
      "-m",
      `--pid=/proc/${namespace.pid}/ns/pid_for_children`,
      "bash",
      "-c",
      `${prelude}\n${script}`,
    ],
    {
      timeout: timeoutMs,
      killSignal: "SIGKILL",
      env: { ...process.env, QUORUMFS_ENDPOINT: cluster.endpoints[0], XDG_STATE_HOME: directory },
    },
  );
  return stdout.trim();
}

/** The path and size of each version in the bucket that is mounted on `v`. */
async function versionsOf(prefix) {
  const versions = [];
  for await (const { path, size } of client.versions("saves", { prefix })) versions.push(`${path} ${size}`);
  return versions;
}

describeIf(canMountIn(namespaces), "/dev/fuse and the right to mount")("real mounts", () => {
  beforeAll(async () => {
    buildOnce();
    directory = await mkdtemp(join(tmpdir(), "quorumfs-mount-"));
    cluster = await startCluster({ nodes: 1, s3: true, superNode: { partitions: 4 } });
    client = await cluster.client();
    await client.buckets.create("saves", { versioning: "enabled" });
    namespace = spawn("unshare", [...namespaces, "sh", "-c", "echo; read _"]);
    await once(namespace.stdout, "data");
    await shell("mkdir a b c v; quorumfs mount files a --daemon --local-locks; quorumfs mount files b --daemon");
    await shell("quorumfs mount saves v --daemon");
  }, timeoutMs);

  afterAll(async () => {
    await shell("umount -lf a b c v || true");
    namespace.stdin.end();
    await once(namespace, "exit");
    await cluster.close();
    await rm(directory, { recursive: true });
  });

  test("no read is stale, no lock has two winners and no appended line is lost", async () => {
    const output = await shell(`
      stale=0; wrong=0
      for i in $(seq ${rounds / 2}); do
        echo "text $i" > a/f; [ "$(< b/f)" = "text $i" ] || stale=$((stale + 1))
        winners=$(for m in a b; do (set -C; : > $m/lock$i && echo won) 2>/dev/null & done | wc -l)
        [ $winners = 1 ] || wrong=$((wrong + 1))
      done
      for m in a b; do for i in $(seq ${rounds / 2}); do echo $m$i >> $m/log; done & done; wait
      echo $stale $wrong $(sort -u a/log | wc -l) $(cat b/log | wc -l)`);
    expect(output).toBe(`0 0 ${rounds} ${rounds}`);
  });

  test("closing the second of two conflicting edits fails, and its bytes are kept beside the file", async () => {
    const output = await shell(`
      echo old > a/both
      perl -e 'open A, "+<a/both"; open B, "+<b/both"; syswrite A, "AAA"; syswrite B, "BBB"; close A; close B or print "$!\\n"'
      cat b/both a/both.conflict-*`);
    expect(output).toBe("Stale file handle\nAAA\nBBB");
  });

  test("a job fails once another machine has replaced the file of its output", async () => {
    const output = await shell(`
      sh -ec 'echo begun; echo other > b/report; while sleep 0.1; do echo; done' > a/report 2> /dev/null || echo failed
      cat a/report b/report.conflict-*`);
    expect(output).toBe("failed\nother\nbegun");
  });

  test("without a quorum, one call can be interrupted and another waits until the quorum returns", async () => {
    await cluster.kill(1);
    const waiting = shell("echo back > a/outage; cat b/outage");
    expect(await shell("timeout 1 cat b/f || echo $?")).toBe("124");
    await cluster.restart(1);
    expect(await waiting).toBe("back");
  });

  test("a reader on the same mount sees the writes that bypass the page cache", async () => {
    const output = await shell(`
      perl -e 'open W, ">a/direct"; syswrite W, "one"; open R, "<a/direct"; sysread R, $_, 9; print "$_ ";
        sysseek W, 0, 0; syswrite W, "O"; sysseek W, 3, 0; syswrite W, "two"; sysseek R, 0, 0; sysread R, $_, 9; print'`);
    expect(output).toBe("one Onetwo");
  });

  test("when new files are opened one after another, an open sees a write that was closed after the last stat", async () => {
    const output = await shell(`
      perl -e 'sub put { open my $f, ">a/run$_"; print $f @_; close $f or die }
        for (1..${rounds}) { put "old"; if ($_ % 2) { stat "b/run$_" or die; put "newer" } open F, "<b/run$_"; $seen{<F>}++ }
        print "$seen{old} $seen{newer}"'`);
    expect(output).toBe(`${rounds / 2} ${rounds / 2}`);
  });

  test("tar keeps content, modes, owners, times and links", async () => {
    await shell(`
      mkdir -p tree/sub; head -c 5M /dev/urandom > tree/large; echo x > tree/sub/small; ln -s sub/small tree/link
      chmod 750 tree/sub/small; chown ${isRoot ? "12:34" : "0:0"} tree/large; touch -d 2001-02-03 tree/large
      tar cf tree.tar tree; tar xf tree.tar -C a; tar df tree.tar -C b`);
  });

  testWith("strace")(
    "ls -l learns from one file that there are no ACLs and labels, and cp -a keeps going",
    async () => {
      const output = await shell(`
      mkdir a/many; touch a/many/{1..10}; cp -a a/many a/many-again; ls a/many-again | wc -l
      strace -e trace=getxattr,lgetxattr ls -l a/many 2>&1 | grep -c ENODATA || true`);
      expect(output).toBe("10\n0");
    },
  );

  describeInSoak("further programs", () => {
    testWith("rsync")("rsync finds nothing to do after a copy", async () => {
      // Without the times of directories, which another mount advances as the feed reports their entries.
      expect(await shell("rsync -a tree/ a/synced/; rsync -aicO tree/ b/synced/")).toBe("");
    });

    testWith("git")(
      "git commits, moves a directory, clones and repacks",
      async () => {
        const output = await shell(`
      mkdir a/repo; cp -r tree/sub a/repo; cd a/repo; git init -q --template=; git add .; git mv sub moved
      git -c user.name=t -c user.email=t@example.com commit -qm first
      git gc -q; cd ../../b; git clone -q --template= repo clone; cd clone; git fsck; git status -s; ls; git log --format=%s`);
        expect(output).toBe("moved\nfirst");
      },
      timeoutMs,
    );

    testWith("vim")("vim can save a file", async () => {
      expect(
        await shell("echo old > a/note; vim -es -u NONE -c 'set backup' -c 's/old/new/' -c wq a/note; cat b/note"),
      ).toBe("new");
    });
  });

  testWith("sqlite3")(
    "SQLite works with local locks, and is refused without them",
    async () => {
      const output = await shell(`
      sqlite3 a/db 'create table t(x)'
      for w in 1 2; do for i in $(seq ${rounds / 5}); do sqlite3 -cmd '.timeout 60000' a/db "insert into t values($i)"; done & done; wait
      sqlite3 a/db 'select count(*) from t; pragma integrity_check'
      sqlite3 b/db 'insert into t values(0)' 2>/dev/null || echo refused`);
      expect(output).toBe(`${0.4 * rounds}\nok\nrefused`);
    },
    timeoutMs,
  );

  testWith("sqlite3")("a read-only mount grants shared locks, so SQLite can read, and no others", async () => {
    const output = await shell(`
      mkdir ro; quorumfs mount files ro --daemon --read-only; sqlite3 a/read.db 'create table t(x); insert into t values(7)'
      sqlite3 ro/read.db 'select x from t'; flock -s ro/read.db flock -sn ro/read.db echo shared
      flock -n ro/read.db true 2> /dev/null || echo refused; umount ro`);
    expect(output).toBe("7\nshared\nrefused");
  });

  testWith("s3fs")("s3fs reads the modes that a mount and sync store, and a mount those of s3fs", async () => {
    const { endpoint, credentials } = cluster.s3;
    const output = await shell(`
      mkdir peer modes; mkdir -m 750 a/modes; install -m 644 /dev/null a/modes/file; ln -s file a/modes/link
      install -m 640 /dev/null modes/synced; quorumfs sync ./modes files/modes > /dev/null
      (umask 77; echo ${credentials.accessKeyId}:${credentials.secretAccessKey} > s3fs-key)
      s3fs files peer -o url=${endpoint},use_path_request_style,passwd_file=s3fs-key
      mkdir -m 711 peer/modes/theirs; stat -c %A peer/modes{,/file,/link,/synced} b/modes/theirs; umount peer`);
    expect(output.split("\n")).toEqual(["drwxr-x---", "-rw-r--r--", "lrwxrwxrwx", "-rw-r-----", "drwx--x--x"]);
  });

  testWith("bindfs")("a download replaces a file where chmod is refused, unless more users could read it", async () => {
    const output = await shell(`
      mkdir behind share a/update; echo new | tee a/update/{get,resume,sync,private} > /dev/null
      echo old | tee behind/{get,resume,sync,private} > /dev/null; chmod 600 behind/private
      bindfs --chmod-deny --create-with-perms=a+r behind share
      quorumfs get -q files/update/get share/get; quorumfs get -q --resume files/update/resume share/resume
      quorumfs sync -q files/update ./share > /dev/null 2>&1 || echo refused; cat share/{get,resume,sync,private}; umount share`);
    expect(output).toBe("refused\nnew\nnew\nnew\nold");
  });

  test("a program keeps its working directory and its open file when their directory is renamed", async () => {
    const output = await shell(`
      mkdir -p a/in/sub; cd a/in/sub; exec 3> open; echo one >&3; mv ../../in ../../done
      echo two >&3; exec 3>&-; echo three > new; /bin/pwd; cd ${directory}/b; cat done/sub/{open,new}; test ! -e in`);
    expect(output).toBe(`${directory}/a/done/sub\none\ntwo\nthree`);
  });

  test.each([
    ["subshell", "(for i in 1 2 3 4; do /bin/echo $i; done) > $f"],
    ["group", `sh -c "{ seq 2; echo x >&2; seq 2; } > $f"`],
    ["descriptor", "exec 3> $f; for i in 1 2 3 4; do echo $i >&3; done; exec 3>&-"],
    ["parent", `perl -e 'open F, ">", shift; for (1..4) { syswrite F, "ab"; system "true" } close F or die' $f`],
    ["copy", "seq 4 > four; cp -p four $f"],
  ])("a %s saves one version", async (name, script) => {
    await shell(`f=v/${name}; ${script}`);
    expect(await versionsOf(name)).toEqual([`${name} 8`]);
  });

  test("cp publishes nothing before its close", async () => {
    const output = await shell(`
      mkfifo pipe; cp pipe a/piped & exec 3> pipe; echo text >&3; until test -s a/piped; do sleep 0.1; done
      test -e b/piped || echo absent; exec 3>&-; wait; cat b/piped`);
    expect(output).toBe("absent\ntext");
  });

  test("a script with the name of a copying program takes its lock at the open", async () => {
    const output = await shell(`
      printf '#!/bin/bash\nset -C; exec 3> a/installing; true > b/installing || echo held' > install
      chmod +x install; ./install`);
    expect(output).toBe("held");
  });

  testWith("rsync")("rsync saves one version", async () => {
    await shell("mkdir v/rsync; head -c 200000 /dev/urandom > data; rsync -a data v/rsync/; cmp data v/rsync/data");
    expect(await versionsOf("rsync")).toEqual(["rsync/ 0", "rsync/data 200000"]);
  });

  test("a close stores the file although its program has opened it twice, and so does a child's fsync", async () => {
    const output = await shell(`
      perl -e 'for ("<", "+<") { open W, ">a/twice"; open O, $_, "a/twice"; syswrite W, $_; close W or die;
        open B, "<b/twice"; print <B>, " " }'
      exec 3> a/synced-by-child; echo durable | dd conv=fsync >&3; echo "$(< b/synced-by-child)"`);
    expect(output).toBe("< +< durable");
  });

  test("a full bucket fails with EDQUOT at the open, and for a command whose shell has opened the file earlier", async () => {
    await client.put("saves/filler", "more than the quota");
    const output = await shell(`
      exec 3> v/opened-earlier; quorumfs bucket set saves --quota 1 > /dev/null
      while seq 3 2> /dev/null > v/until-full; do sleep 0.2; done
      { while echo unchecked > v/refused; do sleep 0.2; done; seq 3 >&3 || true; } 2>&1`);
    expect(output).toMatch(/refused: .*quota exceeded\nseq: .*quota exceeded/i);
  });

  test("a local lock outlasts a rewrite by another machine, and a signal ends the wait for it", async () => {
    const output = await shell(`
      echo old > a/locked; exec 3< a/locked; flock 3; echo rewritten > b/locked
      flock -n a/locked true || echo held; flock -w 0.1 a/locked true || echo "still held"
      flock a/locked cat a/locked 3<&- & exec 3<&-; wait`);
    expect(output).toBe("held\nstill held\nrewritten");
  });

  testWith("strace")("only the caller's process group touches the directory, as an automounter requires", async () => {
    // Only the daemon calls setsid, and strace ends with it.
    const output = await shell(`
      mkdir auto; strace -f --seccomp-bpf -e trace=%file,setsid -o calls sh -c '"$@" && umount auto' sh \\
        ${process.execPath} ${commandScript("quorumfs")} mount files auto --daemon
      daemon=$(awk '/setsid\\(/ { print $1 }' calls); test -n "$daemon"
      grep "^$daemon .*auto\\"" calls | grep -v execve || echo untouched`);
    expect(output).toBe("untouched");
  });

  test("a snapshot is mounted read-only", async () => {
    await client.buckets.create("albums");
    await client.put("albums/kept/large", Buffer.alloc(300_000));
    await client.snapshots.create("albums", { name: "then" });
    await client.delete("albums/kept/large");
    const output = await shell(`
      mkdir old; quorumfs mount albums--then old --daemon
      ls old/kept; cat old/kept/large | wc -c; touch old/new 2>&1 || umount old`);
    expect(output).toMatch(/^large\n300000\n.*Read-only file system$/);
  });

  test("mount(8) can mount read-only, and a new mount cleans up a dead one", async () => {
    const output = await shell(`
      ${process.execPath} ${commandScript("quorumfs")} mount files c 2>/dev/null & until mountpoint -q c; do sleep 0.1; done
      kill -9 $!; wait
      ln -s ${commandScript("quorumfs")} mount.quorumfs; ${process.execPath} mount.quorumfs files c -o ro,noexec,_netdev,scratch_size=1GiB
      grep -q "/c .*noexec" /proc/mounts
      cat c/both; touch c/both 2>&1 || umount c`);
    expect(output).toMatch(/^AAA\n.*Read-only file system$/);
  });
});
