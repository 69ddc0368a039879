import { digestOf } from "../import/ledger.js";
import { type Destination, ensureBucket } from "../stored-json.js";
import { keptBucket } from "./site-bucket.js";

/** Sets aside rights that are about to be replaced, as JSON. Safe to repeat. @param title such as `policy readers` */
export async function keepAccess(destination: Destination, title: string, state: unknown): Promise<void> {
  const name = `${keptBucket}/.access/${title.replace(" ", "/")}~${digestOf(state)}.json`;
  await ensureBucket(destination, keptBucket);
  await destination.cluster.put(name, `${JSON.stringify(state, undefined, 2)}\n`, destination.call);
}
