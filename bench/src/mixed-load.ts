/** Shows whether a server works within its memory limit: many clients store objects of mixed sizes, and read them back. */
import { randomBytes } from "node:crypto";
import { sleep } from "./load.js";
import { proportionalMemoryBytes } from "./proc.js";
import type { S3Client } from "./s3/client.js";

const clients = 32;
const sizes = [4 * 1024, 256 * 1024, 4 * 1024, 8 * 2 ** 20];
const sampleEveryMs = 250;

export async function mixedLoad(connect: () => S3Client, pids: () => readonly number[], seconds: number) {
  const bodies = sizes.map((size) => randomBytes(size));
  const endMs = performance.now() + seconds * 1000;
  const result = { objects: 0, failures: 0, peakMemoryBytes: 0 };
  const work = async (number: number): Promise<void> => {
    using client = connect();
    while (performance.now() < endMs) {
      for (const body of bodies) {
        const key = `${number}-${body.length}`;
        await client
          .put(key, body)
          .then(() => client.verify(key, body))
          .then(
            () => (result.objects += 1),
            () => (result.failures += 1),
          );
      }
    }
  };
  const working = Promise.all(Array.from({ length: clients }, (_, number) => work(number))).then(() => true);
  do result.peakMemoryBytes = Math.max(result.peakMemoryBytes, proportionalMemoryBytes(pids()));
  while (!(await Promise.race([working, sleep(sampleEveryMs)])));
  return result;
}
