/** Entry point of a client process: generates load for its parent, and exits when the parent does. */
import { connect } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { machineClock, seededDraw } from "@quorumfs/workload-generator";
import type { FileApi } from "../load/file-api.js";
import { LoadClient } from "../load/load-client.js";
import type { ClientTask, FromClient, ToClient } from "../load/messages.js";
import { SdkApi } from "../load/sdk-api.js";

const connectTimeoutMs = 30_000;

let stop: () => void = () => process.exit(0);

process.on("message", (message: ToClient) => {
  if (message.kind === "stop") stop();
  else run(message.task).catch((thrown: unknown) => fail(QuorumError.from(thrown)));
});
process.on("disconnect", () => process.exit(0));
// Ctrl-C on a terminal reaches every process. Ignore it, since the parent says when to stop.
process.on("SIGINT", () => undefined);

async function run(task: ClientTask): Promise<void> {
  const api = await open(task);
  const load = new LoadClient({ task, api, clock: machineClock(), send }).start();
  stop = () => load.stop();
  await load.ended;
  await send({ kind: "stopped" });
  await api.close();
  process.exit(0);
}

async function open({ target, seed }: ClientTask): Promise<FileApi> {
  if (target.api === "sdk") {
    const { endpoints, login, writeShards } = target;
    return new SdkApi(await connect({ endpoints, login, writeShards, timeoutMs: connectTimeoutMs }));
  }
  // Loaded lazily: the AWS SDK takes a while to load, and clients are killed and restarted all the time.
  const { S3Api } = await import("./s3-api.js");
  return new S3Api(target, seededDraw(seed));
}

/** Resolves once the OS has the message, after which it is delivered even if this process is killed. */
function send(message: FromClient): Promise<void> {
  return new Promise((resolve) => process.send?.(message, undefined, undefined, () => resolve()));
}

function fail({ message }: QuorumError): void {
  void send({ kind: "failed", message }).then(() => process.exit(1));
}
