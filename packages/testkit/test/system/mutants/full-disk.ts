/** Mutation tests for PROTOCOL.md, "A full disk": removing any one rule must fail a story. */
import { expect } from "@jest/globals";
import { fromRows } from "./mutant.js";

const reaper = "datanode/src/store/chunks/retention/reaper.ts";
const space = "datanode/src/store/chunks/disk-space.ts";
const claims = "supernode/src/buckets/quota-claims.ts";
const ledger = "supernode/src/buckets/quota-ledger.ts";

export const mutants = fromRows({ code: expect.any(String) }, [
  ["retired chunks give way", "overwrites wait", reaper, "missingBytes > 0", "false"],
  ["they give way only for lack of space", "replaced content stays", reaper, "missingBytes > 0", "true"],
  ["readers get time to announce themselves", "a write does not wait", reaper, "retiredAtMs < wallMs", "true"],
  ["announced reads keep their chunks", "a paused reader", reaper, "readAtMs < graceStart.nowMs", "true"],
  ["what is being read is no room", "a write does not wait", reaper, "this.#held.bytes", "0"],
  ["a write waits for a KEEP", "a full disk refuses", space, "expectsKeep()", "false"],
  ["a restore needs no room", "a snapshot is", "datanode/src/store/records/fresh-value.ts", "!fitsReserve", "true"],
  ["a release ends the sharing", "restored content", "core/src/versions/sharing.ts", "ids.filter(remains)", "ids"],
  ["ended writes count", "a quota admits", claims, "addWritten(request.writtenBytes)", "addWritten(0)"],
  ["granted writes count", "a quota admits", claims, "grantedBytes += bytes", "grantedBytes += 0"],
  ["a refusal needs a measurement", "a quota admits", claims, "wantedBytes > 0", "false"],
  ["allowances are small", "a quota admits", ledger, "Math.max(0, Math.floor(", "Math.max(quotaBytes, Math.floor("],
]);
