import { installedVersion, systemRandom } from "@quorumfs/platform";
import { runBinary } from "@quorumfs/service/process";
import { runComparison } from "./adapters/run-comparison.js";
import { runWorkload, startRun } from "./adapters/run-workload.js";
import { settings, workloadConfig } from "./config.js";

const version = installedVersion();

await runBinary({
  name: "quorumfs-workload",
  description:
    "Runs reads and writes, or queries about files and nodes, against a cluster, measures it, and can check the results\n" +
    "for linearizability.\n\n" +
    "State queries are 40 % stat, 25 % list, 10 % file-system state of a directory, 10 % the same for one node, 5 % the\n" +
    "under-replicated files of a directory, and 10 % node list. With --verify, 90 % of writes are plain, 6 % conditional and\n" +
    "4 % deletes. With --s3 too, half of them are conditional, and none is repeated.",
  version,
  settings,
  examples: [
    ["$0", "10,000 operations, half of them reads, on 1,000 files of 1 KiB"],
    ["$0 --mode read-heavy --duration 30s --size 4KiB..64KiB", "half a minute of 95 % reads of larger files"],
    ["$0 --compare 1/3,2/2,3/1", "all four modes on three choices of R and W, as one table and one chart"],
    ["$0 --verify --ops 100000 --files 100", "check for linearizability; try killing a DataNode meanwhile"],
    ["$0 --s3 http://127.0.0.1:9000 --verify --files 16", "check the conditional writes of any S3 store"],
    ["$0 --rate 2000 --duration 1m --report out.html", "a fixed rate, and a report with charts"],
    ["$0 --distribution zipfian --processes 2 -o json", "a few popular files, two processes, JSON output"],
  ],
  configOf: (values) => workloadConfig(values, Math.floor(systemRandom().fraction() * 2 ** 32)),
  start: async (config) =>
    startRun(config, (stop) =>
      config.compare
        ? runComparison(config, config.compare, { version, stop })
        : runWorkload(config, { version, stop }),
    ),
});
