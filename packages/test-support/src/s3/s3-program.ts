/** Runs third-party S3 clients as a shell would. */
import { spawn } from "node:child_process";
import { accessSync, constants, mkdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { Cluster } from "../clusters/start-cluster.js";

/** The program's locations on the PATH, in order. */
function pathsOf(name: string): readonly string[] {
  const directories = (process.env["PATH"] ?? "").split(delimiter).filter((directory) => directory !== "");
  return directories.map((directory) => join(directory, name)).filter(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

const endedWithinMs = 120_000;

export class S3Program {
  readonly #path: string;
  readonly #args: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;

  /**
   * @param args prepended to the arguments of each call
   *
   * @param environment added to the cluster's address and key; the machine's own settings are ignored
   */
  constructor(
    cluster: Pick<Cluster<"processes">, "directory" | "adminKey">,
    name: string,
    { args = [], environment = {} }: { args?: readonly string[]; environment?: Readonly<Record<string, string>> } = {},
  ) {
    const home = join(cluster.directory, "home");
    mkdirSync(home, { recursive: true });
    this.#path = pathsOf(name).at(-1) ?? name;
    this.#args = args;
    this.#environment = {
      PATH: process.env["PATH"],
      HOME: home,
      AWS_ACCESS_KEY_ID: cluster.adminKey.accessKey,
      AWS_SECRET_ACCESS_KEY: cluster.adminKey.secretKey,
      AWS_REGION: "us-east-1",
      AWS_DEFAULT_REGION: "us-east-1",
      // Do not look for credentials in the instance metadata service.
      AWS_EC2_METADATA_DISABLED: "true",
      ...environment,
    };
  }

  /** Returns the program's output, or throws an error that contains it if the exit code is not 0. */
  run(...args: readonly string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const child = spawn(this.#path, [...this.#args, ...args], {
        env: this.#environment,
        stdio: ["ignore", "pipe", "pipe"],
        timeout: endedWithinMs,
        killSignal: "SIGKILL",
      });
      let stdout = "";
      let stderr = "";
      child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
      child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
      child.on("error", reject);
      child.on("close", (code, signal) => {
        if (code === 0) resolve(stdout);
        else reject(new Error(`${this.#path} ${args.join(" ")} ended with ${signal ?? code}:\n${stdout}\n${stderr}`));
      });
    });
  }
}
