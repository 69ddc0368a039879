/** Makes a new store for a node that has lost its own, from its spare (PROTOCOL.md, "Spare records"). */
import {
  assignmentAt,
  assignmentsOf,
  type Disk,
  filePartition,
  highestUnder,
  isTwinBucketId,
  partitionCount,
  QuorumError,
  type Random,
  type TableWrite,
  withContent,
} from "@quorumfs/core";
import { lostCommitsWrite, SealedTable } from "@quorumfs/storage";
import { ClusterView } from "../../cluster/cluster-view.js";
import { closeLostRun } from "../../cluster/identity.js";
import { pagesOf } from "../../store/chunks/row-range.js";
import { Ceiling } from "../../store/records/ceiling.js";
import { Floors } from "../../store/records/floors.js";
import { everyKey, LostRanges } from "../lost-ranges.js";
import { bucketOfKey, pathOfKey, rawKey } from "../../store/records/record-key.js";
import { encodeRecord } from "../../store/records/record.js";
import { intactIn } from "../classify.js";
import { clusterIn, isLarge, nodeKeys, parseState, stateKey } from "./spare-rows.js";

/**
 * The spare does not see small files, so counters have grown since its last write. They go on above this gap, so that no
 * version number is given out twice. It is well below `counterJumpMax`, which a replica that joins later has to bridge.
 */
const counterGap = 100_000_000;

const rowsPerCommit = 1024;

/**
 * @param options.disk an empty store
 * @returns the number of large current versions, and until when the spare was complete
 * @throws QuorumError `corrupt`: the spare does not say whose it is
 */
export async function restoreFromSpare(options: {
  readonly spare: Disk;
  readonly disk: Disk;
  readonly random: Random;
}): Promise<{ readonly files: number; readonly asOfMs: number | undefined }> {
  const { spare, disk, random } = options;
  const state = parseState(new SealedTable(spare.table("spare")).get(stateKey));
  if (!state) throw new QuorumError({ code: "corrupt", message: "it does not say which node it belongs to" });
  const ceiling = new Ceiling({ disk, highestFloor: 0 });
  const floors = new Floors(disk);
  const counter = state.ceiling + counterGap;
  const [node, spareNode] = [new SealedTable(disk.table("node")), new SealedTable(spare.table("node"))];
  const holdings = new SealedTable(disk.table("holdings"));
  const cluster = clusterIn(spare);
  const { layout } = cluster ? ClusterView.of(cluster) : ClusterView.empty;
  const hasReplicas = (key: Buffer) =>
    (assignmentAt(layout, filePartition(layout, bucketOfKey(key), pathOfKey(key)))?.nodes.length ?? 0) > 1;
  const hasForgottenVotes = assignmentsOf(layout).some(({ nodes }) => nodes.length > 1);
  await disk.commit([
    ...(hasForgottenVotes ? [lostCommitsWrite(disk, true)] : []),
    ...nodeKeys.map((key) => node.write(key, spareNode.get(key))),
    ...new SealedTable(spare.table("holdings")).entries().map(({ key, value }) => holdings.write(key, value)),
    // Also in buckets that the spare has not heard of.
    ...new LostRanges(disk).add([everyKey], undefined),
    ...ceiling.cover(counter),
    ...Array.from({ length: partitionCount }, (_, partition) => floors.raise(partition, counter)),
  ]);
  await closeLostRun(disk, random);

  let files = 0;
  for (const page of pagesOf(spare.table("records"), rowsPerCommit)) {
    const writes: TableWrite[] = [];
    for (const { key } of page) {
      const whole = intactIn(spare, key);
      if (!whole || hasReplicas(key)) continue;
      const { accepted, value } = whole.record.decode();
      const register = { promised: highestUnder(counter), accepted, value: withContent(value, whole.content) };
      const { record, tableContent } = encodeRecord(rawKey(key), register);
      writes.push({ table: disk.table("records"), key, value: record.bytes });
      if (tableContent) writes.push({ table: disk.table("contents"), key, value: tableContent });
      if (isLarge(record) && !isTwinBucketId(bucketOfKey(key))) files += 1;
    }
    await disk.commit(writes);
  }
  return { files, asOfMs: state.asOfMs };
}
