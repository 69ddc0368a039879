import { type ChildProcess, spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { localPorts, waitUpTo } from "@quorumfs/test-support";

/** One series of a query result, with its current value. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

const host = "127.0.0.1";

/** A Prometheus that scrapes the targets listed by a SuperNode once a second. */
export class Prometheus implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #address: string;
  readonly #directory: TemporaryDirectory;
  readonly #ended: Promise<void>;
  #running = true;
  #said = "";

  private constructor(child: ChildProcess, address: string, directory: TemporaryDirectory) {
    this.#child = child;
    this.#address = address;
    this.#directory = directory;
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.#said += text));
    this.#ended = new Promise((resolve) => {
      const ended = (): void => {
        this.#running = false;
        resolve();
      };
      child.once("close", ended).once("error", ended);
    });
  }

  /** @param configuration the text of prometheus.yml */
  static async start(program: string, configuration: string): Promise<Prometheus> {
    const directory = await temporaryDirectory("quorumfs-prometheus-");
    const port = await localPorts(1);
    const file = join(directory.path, "prometheus.yml");
    await writeFile(file, configuration);
    const args = [
      `--config.file=${file}`,
      `--storage.tsdb.path=${join(directory.path, "data")}`,
      `--web.listen-address=${host}:${port}`,
    ];
    const child = spawn(program, args, { cwd: directory.path, stdio: ["ignore", "ignore", "pipe"] });
    const prometheus = new Prometheus(child, `${host}:${port}`, directory);
    try {
      await prometheus.until("Prometheus is ready", async () => {
        if (!prometheus.#running) throw new Error(`Prometheus ended:\n${prometheus.#said}`);
        return (await fetch(`http://${prometheus.#address}/-/ready`)).ok;
      });
      return prometheus;
    } catch (error) {
      await prometheus[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** @throws Error with Prometheus's message if the query fails */
  async query(expression: string): Promise<readonly Sample[]> {
    const body = new URLSearchParams({ query: expression });
    const response = await fetch(`http://${this.#address}/api/v1/query`, { method: "POST", body });
    return samplesOf(expression, await response.json());
  }

  /** Why scrapes fail, and the end of its log. */
  async problems(): Promise<string> {
    const { data } = (await (await fetch(`http://${this.#address}/api/v1/targets`)).json()) as {
      readonly data: { readonly activeTargets: readonly { readonly scrapeUrl: string; readonly lastError: string }[] };
    };
    const errors = data.activeTargets.map(({ scrapeUrl, lastError }) => `${scrapeUrl} ${lastError}`);
    return [...errors, this.#said.slice(-1000)].join("\n");
  }

  readonly until = waitUpTo(20_000);

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    if (this.#running) await this.#ended;
    await this.#directory.remove();
  }
}

function samplesOf(expression: string, answer: unknown): readonly Sample[] {
  const { status, error, data } = answer as {
    readonly status: string;
    readonly error?: string;
    readonly data?: {
      readonly result: readonly { readonly metric: Record<string, string>; readonly value: [number, string] }[];
    };
  };
  if (status !== "success" || data === undefined) throw new Error(`${expression}: ${error ?? status}`);
  return data.result.map(({ metric, value: [, value] }) => ({ labels: metric, value: Number(value) }));
}
