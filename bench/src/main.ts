/**
 * `npm run bench -- small|peers|large|cores|s3|aged|ladder|consistency|idle|slow|policies|promises|overload|state|catalog|observe|tls|versions|snapshots|mount|coding|scale|import`:
 * measures the performance and resource use of a cluster. See docs/BENCHMARKS.md.
 */
import { benchAged } from "./aged/aged.js";
import { benchCores } from "./cores/cores.js";
import { benchCatalog } from "./catalog.js";
import { benchCoding } from "./coding.js";
import { benchIdle } from "./idle.js";
import { benchImport } from "./import.js";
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

const [what, ...args] = process.argv.slice(2);
switch (what) {
  case "small":
    await benchSmall(args);
    break;
  case "peers":
    await benchPeers(args);
    break;
  case "large":
    await benchLarge(args);
    break;
  case "cores":
    await benchCores(args);
    break;
  case "s3":
    await benchS3(args);
    break;
  case "aged":
    await benchAged(args);
    break;
  case "ladder":
    await benchLadder(args);
    break;
  case "consistency":
    await benchConsistency(args);
    break;
  case "idle":
    await benchIdle(args);
    break;
  case "slow":
    await benchSlow(args);
    break;
  case "overload":
    await benchOverload(args);
    break;
  case "state":
    await benchState(args);
    break;
  case "catalog":
    await benchCatalog(args);
    break;
  case "observe":
    await benchObserve(args);
    break;
  case "tls":
    await benchTls(args);
    break;
  case "policies":
    await benchPolicies(args);
    break;
  case "promises":
    await benchPromises(args);
    break;
  case "versions":
    await benchVersions(args);
    break;
  case "snapshots":
    await benchSnapshots(args);
    break;
  case "mount":
    await benchMount(args);
    break;
  case "coding":
    await benchCoding(args);
    break;
  case "scale":
    await benchScale(args);
    break;
  case "import":
    await benchImport(args);
    break;
  case undefined:
  default:
    process.stderr.write(
      "npm run bench -- small|peers|large|cores|s3|aged|ladder|consistency|idle|slow|policies|promises|overload|state|catalog|observe|tls|versions|snapshots|mount|coding|scale|import [options]; --help after one of them tells them\n",
    );
    process.exitCode = 2;
}
