/** Runs the image's entrypoint and variables in namespaces of their own: processes, network, mounts and host name. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, chownSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { clone, waitUntil } from "@quorumfs/test-support";

const namespaces = ["--net", "--pid", "--mount", "--uts", "--fork", "--kill-child"];
export const canRunContainers = spawnSync("unshare", [...namespaces, "true"]).status === 0;

export const imagePaths = { ours: "/var/lib/quorumfs", minio: "/data" } as const;
export const credentials = { user: "admin", password: "change-this-secret" };

const dockerfile = readFileSync(`${clone}deploy/docker/Dockerfile`, "utf8");
const imageVariables = Object.fromEntries(
  Array.from(dockerfile.matchAll(/^(?:ENV| {3}) ([A-Z_]+)=(\S+)/gm), ([, name, value]) => [name, value]),
);

export interface ContainerOptions {
  /** For the container's root and its anonymous volumes. */
  readonly scratch: string;
  /** Directories of this machine, by the path at which they are mounted. */
  readonly volumes: Readonly<Record<string, string>>;
  readonly command: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

/** Makes a volume as an engine does, with the owner and mode that the image has at that path. */
export function newVolume(scratch: string, path: string, name = randomBytes(32).toString("hex")): string {
  const directory = join(scratch, "volumes", name, "_data");
  mkdirSync(directory, { recursive: true });
  if (path === imagePaths.ours) chownSync(directory, 1000, 1000);
  chmodSync(directory, path === imagePaths.ours ? 0o700 : 0o1777);
  return directory;
}

export class Container implements AsyncDisposable {
  output = "";
  readonly ended: Promise<number | null>;
  readonly #child;

  constructor({ scratch, volumes, command, variables }: ContainerOptions) {
    const root = join(scratch, "root");
    mkdirSync(root, { recursive: true });
    const mounts = Object.values(imagePaths).map((path) => `${volumes[path] ?? newVolume(scratch, path)}:${path}`);
    const script = `${clone}packages/server/test/support/container.sh`;
    this.#child = spawn(
      "unshare",
      [...namespaces, script, root, clone, process.execPath, ...mounts, "--", ...command],
      {
        env: { PATH: process.env["PATH"], ...imageVariables, ...variables },
        stdio: ["ignore", "pipe", "pipe"],
      },
    );
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream.on("data", (text) => (this.output += text));
    this.ended = once(this.#child, "close").then(([code]) => code);
  }

  get #isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  async said(text: RegExp): Promise<void> {
    const condition = () => text.test(this.output) || !this.#isRunning;
    await waitUntil(`it says ${text}`, condition, 240_000);
    if (!this.#isRunning) await this.ended;
    if (!text.test(this.output)) throw new Error(`it ended without saying ${text}:\n${this.output}`);
  }

  /** Sends a signed request from within the container's network. @returns the body @throws unless it succeeds */
  async s3(method: "GET" | "PUT", path: string, body = ""): Promise<string> {
    const signing = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", `${credentials.user}:${credentials.password}`];
    const request = [
      "-X",
      method,
      "-H",
      "x-amz-content-sha256:UNSIGNED-PAYLOAD",
      ...(body ? ["--data-binary", body] : []),
    ];
    const curl = ["curl", "-fsS", ...signing, ...request, `http://127.0.0.1:9000/${path}`];
    return (await promisify(execFile)("nsenter", ["--target", String(this.#child.pid), "--net", ...curl])).stdout;
  }

  /** Signals the container's first process, and waits for the end. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const { pid } = this.#child;
    const first = this.#isRunning ? Number(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")) : 0;
    if (first > 0) process.kill(first, signal);
    else this.#child.kill("SIGKILL");
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop("SIGKILL");
  }
}
