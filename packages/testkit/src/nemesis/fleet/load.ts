/** One S3 client's load through the load balancer, during one fault. */
import type { Clock } from "@quorumfs/core";
import { seededDraw } from "@quorumfs/workload-generator";
import { S3Api } from "../adapters/s3-api.js";
import type { History } from "../load/history.js";
import { LoadClient } from "../load/load-client.js";
import type { ClientSample, FileSet, FromClient, S3Target } from "../load/messages.js";
import { bucket } from "../network/adapters/lan.js";

/** Keeps whole copies. The other bucket has the default, and codes its large files. */
export const copiesBucket = "copies";

const named = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}${index}`);
const small = named(`${bucket}/small/`, 32);

export const files: FileSet = {
  small,
  big: [...named(`${bucket}/big/`, 3), ...named(`${copiesBucket}/big/`, 3)],
  // Two chunks, or two parts.
  bigBytesMax: 6 * 2 ** 20,
  narrowBucket: "none",
  directories: [{ name: `${bucket}/small/`, files: small }],
};
export const coldFiles = [...named(`${bucket}/cold/`, 15), ...named(`${copiesBucket}/cold/`, 9)];

/** Twelve idle servers take almost one of two cores. */
const operationsPerSecond = 3;
/** Only ends a request that hangs. */
const timeoutMs = 60_000;

interface LoadOptions {
  readonly name: string;
  readonly seed: number;
  readonly target: S3Target;
  readonly history: History;
  readonly clock: Clock;
}

export class Load {
  readonly samples: ClientSample[] = [];
  readonly #options: LoadOptions;
  readonly #api: S3Api;
  readonly #running: ReturnType<LoadClient["start"]>;

  constructor(options: LoadOptions) {
    const { name, seed, target, history, clock } = options;
    this.#options = options;
    this.#api = new S3Api(target, seededDraw(seed));
    const send = async (message: FromClient): Promise<void> => {
      history.record(name, message);
      if (message.kind === "ended") this.samples.push(message.sample);
    };
    const task = { target, name, seed, operationsPerSecond, files, timeoutMs };
    this.#running = new LoadClient({ task, api: this.#api, clock, send }).start();
  }

  /** Reads each file that the load never writes, as a request of the load. */
  async readColdFiles(): Promise<void> {
    const { name: client, history, clock } = this.#options;
    for (const file of coldFiles) {
      const startedAt = clock.nowMs();
      const sample = { api: "s3", kind: "get big", file, group: "reads", needsAll: false, startedAt } as const;
      try {
        const seen = await this.#api.get(file, timeoutMs);
        const outcome = seen ? ({ kind: "found", value: seen.value } as const) : ({ kind: "absent" } as const);
        history.add([{ kind: "read", client, file, startedAt, endedAt: clock.nowMs(), outcome }]);
        this.samples.push({ ...sample, endedAt: clock.nowMs() });
      } catch (thrown) {
        this.samples.push({ ...sample, endedAt: clock.nowMs(), failure: this.#api.failureOf(thrown) });
      }
    }
  }

  /** Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#running.stop();
    await this.#running.ended;
    await this.#api.close();
  }
}
