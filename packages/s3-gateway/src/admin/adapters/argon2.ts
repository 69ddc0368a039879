/** Argon2id with the parameters of MinIO's clients. It takes 64 MiB and a thread of the pool, so one runs at a time. */
import { argon2 } from "node:crypto";
import { promisify } from "node:util";
import { KeyedQueue, Semaphore, type Sharer, Shares } from "@quorumfs/core";

const parameters = { passes: 1, memory: 64 * 1024, parallelism: 4, tagLength: 32 };

/** A few seconds of work. Clients repeat a call that is refused. */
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
  const compute = () => promisify(argon2)("argon2id", { ...parameters, message: password, nonce: salt });
  return calls.run(sharer, () => turnsOfUser.run(sharer.user, () => turns.run(compute, signal)));
}
