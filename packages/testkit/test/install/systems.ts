/** Builds and runs QuorumFS on other systems than the one of the tests, or on stand-ins for them. */
import { execFileSync } from "node:child_process";
import { readFileSync, realpathSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { localPorts, lowestNode, pathOf } from "@quorumfs/test-support";
import { describeOnLinux, testWith } from "@quorumfs/test-support/needs";
import { Folder } from "./folder.js";
import type { Installation } from "./installation.js";
import { repository } from "./manual/blocks.js";
import { type Job, timeoutMs } from "./shell.js";

const nodeOf = (program: string) => realpathSync(pathOf(program) ?? "");
const flagsFor = (port: number) => ["--data-dir=data", `--port=${port}`, `--s3-port=${port + 181}`];

export function describeSystems(installation: Installation): void {
  describeOnLinux("on other systems", () => {
    const server = join(installation.prefix, "bin/quorumfs-server");
    let folder: Folder;
    beforeEach(() => void (folder = new Folder()));
    afterEach(() => folder[Symbol.asyncDispose](), timeoutMs);

    async function startServer(node: string, variables: readonly string[] = []) {
      const port = await localPorts(182);
      const key = ["QUORUMFS_ACCESS_KEY=app", "QUORUMFS_SECRET_KEY=change-this-secret", "QUORUMFS_BUCKETS=uploads"];
      const job = folder.start("env", [...key, ...variables, server, ...flagsFor(port)], node);
      await job.said(/^ready /m);
      expect(realpathSync(`/proc/${job.pid}/exe`)).toBe(node);
      return { job, port };
    }

    /** Also stops the server. Neither it nor the CLI may print a warning of Node.js. */
    async function expectCliReadsWhatS3Stores(node: string, { job, port }: { job: Job; port: number }): Promise<void> {
      const script = `
        ${installation.prefix}/bin/quorumfs login -q 127.0.0.1:${port} --secret-file data/secret
        for lines in 10 1000000; do
          seq $lines > object
          curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -u app:change-this-secret -T object \\
            -H x-amz-content-sha256:UNSIGNED-PAYLOAD http://127.0.0.1:${port + 181}/uploads/object
          ${installation.prefix}/bin/quorumfs cat uploads/object | cmp - object
        done 2>&1`;
      expect(await folder.run("bash", ["-ec", script], node)).not.toContain("Warning:");
      await job.stopLeader();
      expect(await job.ended).toMatchObject({ code: 0, stderr: expect.not.stringContaining("Warning:") });
    }

    testWith("node@12")("an old Node.js gets one line from each command, and from npm start", async () => {
      const { bin, engines } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8"));
      const line = new RegExp(`^QuorumFS needs Node.js ${engines.node.slice(2)} or later, but this is v[^\\n]*\\n$`);
      const commands = Object.keys(bin).map((name) => [join(installation.prefix, "bin", name), "--version"]);
      for (const command of [...commands, ["node", join(installation.clone, "scripts/start.mjs")]]) {
        const endings = [
          await folder.start("env", command, nodeOf("node@12")).finish(),
          await folder.start("env", ["NODE_OPTIONS=--require=./node-26.9.cjs", ...command]).finish(),
        ];
        for (const ending of endings) expect(ending).toMatchObject({ code: 1, stderr: expect.stringMatching(line) });
      }
    });

    testWith(
      lowestNode,
      "gcc",
      "curl",
    )("it runs on the lowest Node.js, where large blocks and pages change no volume's size and no store", async () => {
      await folder.run("gcc", ["-shared", "-fPIC", "-o", "other-system.so", "other-system.c"]);
      const [node, preload] = [nodeOf(lowestNode), `LD_PRELOAD=${folder.path}/other-system.so`];
      expect(await folder.run("env", [preload, node, "-p", "String(fs.statfsSync('.').bsize)"])).toBe(`${2 ** 20}\n`);
      const { job, port } = await startServer(node, [preload]);
      const metrics = await folder.run("curl", ["-fsS", `http://127.0.0.1:${port + 101}/metrics`]);
      const sizeBytes = Number(/^quorumfs_datanode_volume_size_bytes\S* (.+)/m.exec(metrics)?.[1]);
      const { blocks, bsize } = statfsSync(folder.path);
      expect(sizeBytes / (blocks * bsize)).toBeCloseTo(1);
      const stores = (await folder.run("find", [folder.path, "-name", "data.mdb"])).trim().split("\n");
      const pageBytesOffset = 48;
      for (const path of stores) expect(readFileSync(path).readUInt32LE(pageBytesOffset)).toBe(4096);
      await expectCliReadsWhatS3Stores(node, { job, port });
    });

    test("below glibc 2.34, the server says what it needs, without a stack trace", async () => {
      const args = ["NODE_OPTIONS=--require=./old-glibc.cjs", server, ...flagsFor(await localPorts(182))];
      const { code, stderr } = await folder.start("env", args).finish();
      expect(stderr).toMatch(/^quorumfs-server: .* needs glibc 2\.34 .* container image$/m);
      expect(stderr).not.toMatch(/^ +at /m);
      expect(code).toBe(2);
    });

    test("with the settings of Git for Windows, the scripts keep their line ends", () => {
      const git = (...args: string[]) => execFileSync("git", args, { cwd: repository, encoding: "utf8" });
      const scripts = git("ls-files", "*/bin/*", "*.sh").trim().split("\n");
      git("-c", "core.autocrlf=true", "checkout-index", `--prefix=${folder.path}/`, ...scripts);
      expect(scripts.filter((path) => readFileSync(join(folder.path, path)).includes("\r"))).toEqual([]);
    });

    // Podman, which builds the tests' image, would accept all of these.
    test("the Dockerfile uses nothing that needs BuildKit", () => {
      const dockerfile = readFileSync(join(repository, "deploy/docker/Dockerfile"), "utf8");
      expect(dockerfile).not.toMatch(/^# *syntax=|^RUN --|^(COPY|ADD) .*--(?!from=|chown=)|<<|\$\{?(BUILD|TARGET)/m);
    });
  });
}
