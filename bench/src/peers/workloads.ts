import { seededDraw, UniqueContent } from "@quorumfs/workload-generator";
import { type LoadResult, type Meter, measureLoad } from "../load.js";
import { inParallel } from "../scenarios.js";
import type { Store } from "./store.js";

const valueBytes = 1024;
const keys = 1_000;

export interface Timing {
  /** The duration of the load before each measurement, while V8 compiles and the store warms up. */
  readonly warmUpMs: number;
  readonly measureMs: number;
}

export interface Measurement extends LoadResult {
  readonly workload: string;
}

/** The workloads of `bench small`, on any store. */
export async function measureStore(store: Store, { warmUpMs, measureMs }: Timing): Promise<readonly Measurement[]> {
  const draw = seededDraw(1);
  const content = new UniqueContent({ draw, contentBytesMax: valueBytes });
  let written = 0;
  const put = (key: string) => store.put(key, content.make(`bench.${(written += 1).toString(36)}`, valueBytes));
  const anyKey = (): string => `old/${Math.floor(draw() * keys)}`;
  const overwrite = () => put(anyKey());
  const read = async (): Promise<void> => {
    if ((await store.get(anyKey())).length < valueBytes) throw new Error("a read did not return the value");
  };
  const workloads = [
    { workload: "write new files", inFlights: [64, 1], perform: () => put(`new/${written.toString(36)}`) },
    { workload: "overwrite files", inFlights: [64, 1], perform: overwrite },
    { workload: "read", inFlights: [64], perform: read },
    { workload: "balanced", inFlights: [64], perform: () => (draw() < 0.5 ? read() : overwrite()) },
  ];

  await inParallel(keys, (index) => put(`old/${index}`));
  const { pids } = store;
  const measured: Measurement[] = [];
  for (const { workload, inFlights, perform } of workloads) {
    const operation = async ({ count }: Meter): Promise<void> => {
      await perform();
      count(1);
    };
    for (const inFlight of inFlights) {
      measured.push({ workload, ...(await measureLoad({ inFlight, operation, warmUpMs, measureMs, pids })) });
    }
  }
  return measured;
}
