import type { Disk, Log, Random } from "@quorumfs/core";
import { hasLostCommits, lostCommitsWrite } from "@quorumfs/storage";
import { ControlStore } from "../cluster/control-store.js";
import { newMemberId, voterState } from "./voter-record.js";
import type { Voter } from "./voter.js";

/**
 * Treats a store that has lost a part of its journal as an old copy. A member of a group has forgotten votes, and joins
 * again under a new id. A SuperNode on its own changes nothing until it is reseeded.
 */
export async function distrustIfCommitsLost(
  voter: Voter,
  { disk, random, log }: { readonly disk: Disk; readonly random: Random; readonly log: Log },
): Promise<void> {
  if (!hasLostCommits(disk)) return;
  const { id, group } = voter.state;
  const identity = ControlStore.identityOn(disk);
  if (group ? group.members.length > 1 : id !== 0) {
    log.error("supernode.rolled-back", { reason: "this store has lost commits; joining again as a new member" });
    await voter.begin(voterState({ id: newMemberId(random), group }));
  } else if (identity) {
    await ControlStore.peek(disk, identity).markOutdated();
  }
  await disk.commit([lostCommitsWrite(disk, false)]);
}
