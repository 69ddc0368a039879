import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { buildOnce, buildTimeoutMs, canRun, clone, type Cluster, Shell, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { describeIf, testIf } from "@quorumfs/test-support/needs";

describeIf(canRun("bash"), "bash, and script of util-linux")("quorumfs on a terminal", () => {
  let cluster: Cluster;
  let fs: QuorumFs;
  let home: string;
  let shell: Shell;

  /** Runs a command line that must succeed, and returns its output. */
  async function output(line: string, on = shell): Promise<string> {
    const result = await on.run(line);
    expect(result).toEqual({ code: 0, out: result.out });
    return result.out;
  }

  /** For a command that needs no terminal. `~` stands for the home directory. */
  async function inProcess(line: string, code = 0): Promise<string> {
    const args = line.split(" ").map((word) => word.replace("~", home));
    const ended = await runInProcess(args, { QUORUMFS_ENDPOINT: cluster.endpoints.join() });
    expect(ended).toMatchObject({ code });
    return ended.stdout.replaceAll(home, "~");
  }

  beforeAll(async () => {
    buildOnce();
    cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
    fs = await cluster.client();
    home = mkdtempSync(join(tmpdir(), "quorumfs-terminal-"));
    mkdirSync(join(home, "bin"));
    symlinkSync(`${clone}packages/cli/bin/quorumfs.js`, join(home, "bin/quorumfs"));
    shell = await new Shell("bash", home).ready();
    await output(`quorumfs context add test ${cluster.endpoints.join(" ")} --use`);
  }, buildTimeoutMs);

  afterAll(async () => {
    await shell[Symbol.asyncDispose]();
    await cluster.close();
    rmSync(home, { recursive: true, force: true });
  });

  test("shows help without a command, and wraps it between words", async () => {
    const help = await output("quorumfs | cat");
    expect(help).toContain("Read and write files:\n  quorumfs put");
    const words = new Set(help.split(/\s+/));
    const wrapped = await output("stty cols 80; quorumfs; stty cols 500");
    expect(wrapped.split(/\s+/).filter((word) => !words.has(word))).toEqual([]);
  });

  test("uses the current context, and says so with --verbose", async () => {
    expect(await output("quorumfs -v ls")).toMatch(/connecting to \S+ \(context test\)\n[^]*\nfiles /);
  });

  test("a directory keeps its modes and times through put, cp, mv and get", async () => {
    await output("mkdir -p site/{css,tmp}; cd site; echo a > 'rün me'; touch tmp/x a.log; seq 99999 > css/big");
    await output("echo tmp/ > .quorumfsignore; chmod 750 'rün me'; touch -d @1500000000.123 'rün me'; cd ..");
    expect(await output("quorumfs put -rq site files/site --exclude '*.log' --exclude '.*'")).toBe("");
    expect(await inProcess("cp -r files/site files/copy")).toContain("files/site/css/big -> files/copy/css/big");
    await inProcess("mv -r files/copy files/moved");
    await output("quorumfs get -r files/moved");
    expect(await output("stat -c '%a %.3Y' 'moved/rün me'")).toBe("750 1500000000.123\n");
    expect(await inProcess("find files --name b* --min-size 1KiB --newer-than 1h")).toBe(
      "files/moved/css/big\nfiles/site/css/big\n",
    );
    expect(await inProcess("du files/moved -d 1")).toMatch(
      /^ +575 KiB +1 file +files\/moved\/css\/\n +575 KiB +2 files +files\/moved\n$/,
    );
    await output("echo b > 'moved/rün me'");
    expect(await inProcess("diff ~/moved files/site", 1)).toBe(
      "! rün me\n0 only in ~/moved, 0 only in files/site, 1 different, 1 the same\n",
    );
    await output("chmod 600 moved/css/big");
    for (const command of ["sync", "diff"]) await inProcess(`${command} ~/moved files/site`);
    expect((await fs.stat("files/site/css/big")).file.attributes).toMatchObject({ mode: "0100600" });
  });

  test("tail -f follows appends, a replacement and a deletion until Ctrl-C", async () => {
    await fs.put("files/log", `${"early\n".repeat(100_000)}one\ntwo\n`);
    expect((await inProcess("tail -n 60000 files/log")).match(/\n/g)).toHaveLength(60_000);
    expect(await inProcess("tail -c 3 files/log")).toBe("wo\n");
    shell.type("quorumfs tail -n 2 -f files/log\r");
    await shell.sees(/log\none\ntwo\n$/);
    await fs.append("files/log", "three\n");
    await shell.sees(/^three\n$/);
    for (const text of ["short\n", "other and longer\n"]) {
      await fs.put("files/log", text);
      await shell.sees(new RegExp(`^quorumfs: files/log was replaced.*\n${text}$`));
    }
    await fs.delete("files/log");
    await shell.sees(/does not exist; waiting\n$/);
    await fs.append("files/log", "again\n");
    await shell.sees(/^again\n$/);
    shell.type("\x03");
    await shell.sees(/\[exit 130\] $/);
  });

  /** A shell with completion, and a file with an odd name for it to find. */
  async function completingShell(name: "bash" | "zsh"): Promise<Shell> {
    await fs.put("files/odd dir/a:b=$(echo x) `y` 'ü\"!&.txt", "found\n");
    const own = await new Shell(name, home).ready();
    await output(`source <(quorumfs completion ${name})`, own);
    return own;
  }

  test("bash completes commands, flags, local files and odd remote names", async () => {
    await using own = await completingShell("bash");
    expect(await output("quorumfs cat files/odd\\ dir/a:b\t", own)).toBe("found\n");
    expect(await output("quorumfs ca\tfi\tod\t\t", own)).toBe("found\n");
    expect(await output("quorumfs cat 'files/odd dir/a\t", own)).toBe("found\n");
    await output("echo hello > 'local file'", own);
    expect(await output("quorumfs put loc\tfiles/ --dry\t--context=t\t", own)).toContain(
      "local file -> files/local file",
    );
    expect(await output("quorumfs ls missing/x\t --context none files/\t --version", own)).toMatch(/^[\d.]+\n$/);
  });

  // It gets the same words from the command as bash, so one completion shows that its script works.
  testIf(canRun("zsh"), "zsh")("zsh completes odd remote names", async () => {
    await using own = await completingShell("zsh");
    expect(await output("quorumfs cat files/odd\\ dir/a:b\t", own)).toBe("found\n");
  });

  test("the bundled command starts with much less CPU time than its separate modules", async () => {
    const cpuSeconds = async (script: string, runs: number): Promise<number> => {
      const lines = await output(`TIMEFORMAT=%U; for _ in {1..${runs}}; do time node '${script}' -V >/dev/null; done`);
      return Math.min(...lines.trim().split("\n").map(Number));
    };
    expect(await cpuSeconds("bin/quorumfs", 3)).toBeLessThan(
      (await cpuSeconds(`${clone}packages/cli/dist/bin.js`, 1)) * 0.75,
    );
  });

  test("completion stays silent while the cluster is down", async () => {
    await cluster.stop("supernode");
    expect(await output("quorumfs --complete-line 'quorumfs -v ls fi' fi")).toBe("words\n");
  });
});
