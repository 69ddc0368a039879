import { afterEach, beforeEach } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "./memory-cluster.js";

export let cluster: MemoryCluster;
export let bench: CliBench;

/** Gives each test of the file an empty cluster and directory. */
export function useFreshBench(): void {
  beforeEach(() => {
    cluster = new MemoryCluster();
    bench = new CliBench(cluster);
  });
  afterEach(() => bench.close());
}

/** Runs a command line whose words contain no spaces. `~/` stands for the directory of the test. */
export function run(line: string, options?: Parameters<CliBench["run"]>[1]): ReturnType<CliBench["run"]> {
  return bench.run(
    line.split(" ").map((word) => word.replace(/^~\//, `${bench.directory}/`)),
    options,
  );
}
