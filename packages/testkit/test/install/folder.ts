import { cpSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { localPorts } from "@quorumfs/test-support";
import { Job, npmSettings, removeTree, withoutRegistry } from "./shell.js";

const programs = fileURLToPath(new URL("programs", import.meta.url));

export const typeScript = ["typescript@5.9", "@types/node@26"];

/** A new user's empty project folder, outside the clone. */
export class Folder implements AsyncDisposable {
  readonly path = mkdtempSync(join(tmpdir(), "quorumfs-install-"));
  readonly #jobs: Job[] = [];
  readonly #variables: object;

  constructor({ mayDownload = false } = {}) {
    this.#variables = mayDownload ? npmSettings : withoutRegistry;
    writeFileSync(join(this.path, "package.json"), "{}\n");
    cpSync(programs, this.path, { recursive: true });
  }

  /**
   * @param command looked up in node_modules/.bin first, as in an npm script
   * @param node the Node.js binary to run it with
   * @returns the standard output
   * @throws if the command fails
   */
  run(command: string, args: readonly string[], node = process.execPath): Promise<string> {
    return new Job(command, args, this.#options(node)).succeed();
  }

  /** Like {@link run}, for a command that may run until the folder is removed. */
  start(command: string, args: readonly string[], node = process.execPath): Job {
    const job = new Job(command, args, this.#options(node));
    this.#jobs.push(job);
    return job;
  }

  /** Runs `quorumfs-local` until the folder is removed. @returns the SuperNode's address */
  async startCluster(node = process.execPath): Promise<string> {
    const port = await localPorts(2);
    const args = [
      "--ephemeral",
      "--nodes",
      "1",
      "--data-dir",
      this.path,
      "--port",
      String(port),
      "--console-port",
      "off",
    ];
    return this.start("quorumfs-local", args, node).said(/^ready .* ([\w.:]+)/m);
  }

  /** Stores a file with the folder's own `quorumfs`. @returns what it reads back */
  async putAndGet(address: string, node?: string): Promise<string> {
    await this.run("quorumfs", ["put", "--endpoint", address, "package.json", "files/package.json"], node);
    return this.run("quorumfs", ["cat", "--endpoint", address, "files/package.json"], node);
  }

  /** Checks typed.ts and the declarations of all libraries but TypeScript's own. @returns the errors */
  typeCheck(module: string, moduleResolution: string): Promise<string> {
    const checks = { strict: true, skipLibCheck: false, skipDefaultLibCheck: true };
    const options = { ...checks, target: "es2022", module, moduleResolution };
    const flags = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
    return this.run("tsc", ["--noEmit", "--types", "node", ...flags, "typed.ts"]);
  }

  async stopJobs(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop("SIGINT")));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopJobs();
    await removeTree(this.path);
  }

  #options(node: string) {
    const path = [dirname(node), join(this.path, "node_modules/.bin"), process.env.PATH].join(delimiter);
    // Ignore the CLI contexts of the user who runs the tests.
    const own = { PATH: path, NODE_OPTIONS: "", XDG_CONFIG_HOME: this.path };
    return { cwd: this.path, env: { ...process.env, ...this.#variables, ...own } };
  }
}
