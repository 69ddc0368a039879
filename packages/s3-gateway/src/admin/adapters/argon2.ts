/**
 * Argon2id with the parameters of MinIO's clients. It takes 64 MiB and some tenths of a second, so it runs in a thread
 * of its own, one at a time. The thread ends afterwards, since WebAssembly never gives memory back.
 */
import { once } from "node:events";
import { createRequire } from "node:module";
import { Worker } from "node:worker_threads";
import { assert, KeyedQueue, Semaphore, type Sharer, Shares } from "@quorumfs/core";

// A text, because the gateway also runs from a bundle, beside which a file of its own would not be found.
const script = `
  const { parentPort, workerData: { library, password, salt } } = require("node:worker_threads");
  const cost = { iterations: 1, memorySize: 64 * 1024, parallelism: 4 };
  require(library)
    .argon2id({ password, salt, ...cost, hashLength: 32, outputType: "binary" })
    .then((key) => parentPort.postMessage(key));`;

/** About ten seconds of work. Clients repeat a call that is refused. */
const calls = new Shares(32, { message: "too many administrative calls" });
/** Users take turns, so that nobody waits for all the calls of another. */
const turnsOfUser = new KeyedQueue();
const turns = new Semaphore({ unitsMax: 1 });

/** @throws QuorumError `resource_exhausted`; `cancelled` if the signal ends the wait for a turn */
export function argon2Key(
  password: string,
  salt: Uint8Array,
  { sharer, signal }: { readonly sharer: Sharer; readonly signal: AbortSignal },
): Promise<Uint8Array> {
  return calls.run(sharer, () => turnsOfUser.run(sharer.user, () => turns.run(() => compute(password, salt), signal)));
}

async function compute(password: string, salt: Uint8Array): Promise<Uint8Array> {
  const library = createRequire(import.meta.url).resolve("hash-wasm");
  const workerData = { library, password, salt: Uint8Array.from(salt) };
  // Without what the process was told to preload.
  const worker = new Worker(script, { eval: true, execArgv: [], env: {}, workerData });
  try {
    const key: unknown = (await once(worker, "message"))[0];
    assert(key instanceof Uint8Array, "the thread answers with the key");
    return key;
  } finally {
    await worker.terminate();
  }
}
