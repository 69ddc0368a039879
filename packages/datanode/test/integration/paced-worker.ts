import { setTimeout } from "node:timers/promises";
import type { QuorumFs } from "@quorumfs/client";
import { Workers } from "@quorumfs/test-support";

/** Far less than a heartbeat, so that each state of the cluster still meets many operations. */
const pauseMs = 15;

/** A worker that pauses after each read. Without that, it takes a whole core while the cluster waits for a timer. */
export function pacedWorker(client: QuorumFs): Workers {
  const paced = {
    put: client.put.bind(client),
    get: (name: string) => client.get(name).then((file) => setTimeout(pauseMs, file)),
  };
  return new Workers({ client: paced as QuorumFs, count: 1 });
}
