/** `npm run bench -- NAME`: measures the performance and resource use of a cluster. See docs/design/BENCHMARKS.md. */
import { benchAged } from "./aged/aged.js";
import { benchCores } from "./cores/cores.js";
import { benchCatalog } from "./catalog.js";
import { benchCoding } from "./coding.js";
import { benchIdle } from "./idle.js";
import { benchJobs } from "./jobs/jobs.js";
import { benchLarge } from "./large/large.js";
import { benchMount } from "./mount.js";
import { benchObserve } from "./observe/observe.js";
import { benchOverload } from "./overload/overload.js";
import { benchPeers } from "./peers/peers.js";
import { benchConsistency } from "./s3/consistency.js";
import { benchLadder } from "./s3/ladder.js";
import { benchS3 } from "./s3/s3.js";
import { benchPolicies } from "./s3/policies.js";
import { benchPromises } from "./s3/promises.js";
import { benchSlow } from "./s3/slow.js";
import { benchScale } from "./scale/scale.js";
import { benchSmall } from "./small.js";
import { benchSnapshots } from "./snapshots.js";
import { benchState } from "./state.js";
import { benchTls } from "./tls/tls.js";
import { benchVersions } from "./versions.js";

const benchmarks: Readonly<Record<string, (args: readonly string[]) => Promise<void>>> = {
  small: benchSmall,
  peers: benchPeers,
  large: benchLarge,
  cores: benchCores,
  s3: benchS3,
  aged: benchAged,
  ladder: benchLadder,
  consistency: benchConsistency,
  idle: benchIdle,
  slow: benchSlow,
  overload: benchOverload,
  state: benchState,
  catalog: benchCatalog,
  observe: benchObserve,
  tls: benchTls,
  policies: benchPolicies,
  promises: benchPromises,
  versions: benchVersions,
  snapshots: benchSnapshots,
  mount: benchMount,
  coding: benchCoding,
  scale: benchScale,
  jobs: benchJobs,
};

const [name = "", ...args] = process.argv.slice(2);
const benchmark = benchmarks[name];
if (benchmark) await benchmark(args);
else {
  const names = Object.keys(benchmarks).join("|");
  process.stderr.write(`npm run bench -- ${names} [options]; --help after one of them lists its options\n`);
  process.exitCode = 2;
}
