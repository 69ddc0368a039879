/** A client process of the cores benchmark: writes or reads its own 1 KiB files, and answers with the rate. */
import { connect } from "@quorumfs/client";
import { measureLoad } from "../load.js";
import { inParallel } from "../scenarios.js";

export interface LoaderTask {
  readonly kind: "prepare" | "overwrite" | "read";
  readonly endpoint: string;
  readonly inFlight: number;
  readonly measureMs: number;
}

const files = 2000;
/** The compiler shares the cores with the load, so it needs a while. */
const warmUpMs = 5000;
const content = new Uint8Array(1024).fill(0x71);

async function run({ kind, endpoint, inFlight, measureMs }: LoaderTask): Promise<number> {
  await using client = await connect({ endpoints: [endpoint], login: false });
  let next = 0;
  const perform = () => {
    const name = `files/${process.pid}/${next++ % files}`;
    return kind === "read" ? client.get(name) : client.put(name, content);
  };
  if (kind === "prepare") {
    await inParallel(files, perform);
    return 0;
  }
  const load = await measureLoad({
    inFlight,
    warmUpMs,
    measureMs,
    pids: [],
    operation: ({ count }) => perform().then(() => count(1)),
  });
  return load.unitsPerSecond;
}

process.on("message", (task: LoaderTask) => {
  run(task).then(
    (done) => process.send?.({ done }),
    (error: unknown) => process.send?.({ failed: String(error) }),
  );
});
