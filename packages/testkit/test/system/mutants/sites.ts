/** A second site loses nothing, and each rule that ensures this is needed. */
import { byStory } from "./mutant.js";

const core = "core/src/site.ts";
const calls = "datanode/src/serve/files/admitted-calls.ts";
const copy = "connectors/src/site/bucket-copy.ts";
const histories = "connectors/src/site/histories.ts";
const roles = "supernode/src/sites/roles.ts";
const list = "supernode/src/sites/copied-snapshots.ts";
const snapshots = "supernode/src/snapshots/snapshots.ts";
const users = "connectors/src/site/users.ts";
const plan = "connectors/src/site/user-plan.ts";
const former = "supernode/src/sites/former-users.ts";
const routes = "supernode/src/snapshots/snapshot-routes.ts";

export const mutants = byStory({
  "a version that replaces a lost one arrives, and the copy keeps both": [
    ["a gap purges nothing", histories, "(isIncomplete = true)", "undefined"],
  ],
  "a damaged record is overwritten unnoticed, and the copy keeps its version": [
    ["a replaced head stays a gap", "datanode/src/damage/replica-repair.ts", "lost.addKey(start)", "[]"],
  ],
  "a snapshot's file is set aside if the source has lost every trace of it": [
    ["a rejected snapshot loses no file", "connectors/src/site/snapshots.ts", "if (copy) await", "if (false) await"],
  ],
  "an outdated spare record is put back, and the copy keeps the newer version": [
    [
      "a spare record leaves a gap",
      "datanode/src/damage/spare/row-copier.ts",
      'outcome === "put back" && !record',
      "false",
    ],
  ],
  "a snapshot that has arrived keeps a file that the source has lost since": [
    ["a gap rejects no snapshot", "connectors/src/site/snapshots.ts", "gaps?.mayHide(path)", "false"],
  ],
  "what the copy has taken or locked outlasts the source's deletions, and keeps its name": [
    ["an arriving snapshot takes no protected name", list, "one.own ?? isLocked(one)", "false"],
    ["a copy's own snapshots do not travel", routes, "({ own }) => !own", "() => true"],
  ],
  "the copy's schedule is its own, and the source's never counts its snapshots": [
    ["the source does not set the copy's schedule", roles, "own?.schedule", "undefined"],
  ],
  "the source's snapshots leave room for the copy's": [["the copy's schedule has room", snapshots, " + reserved", ""]],
  "operators stay at home, and their limited service accounts travel": [
    ["no administrator travels", "core/src/access/site-users.ts", "!administers(policy)", "true"],
  ],
  "the source's users reach only its buckets, until a handover": [
    ["an arriving key is confined", users, "!isAtHome ?", "false ?"],
    ["a policy of a key at home is merged", plan, "home.has(title)", "own.key && home.has(title)"],
  ],
  "the source's users stay out of a bucket that is replicated the other way": [
    ["a site's own bucket is closed to them", core, "site.generation > 0", "true"],
  ],
  "users keep their rights at home, although it was the copy once under release 0.4.0": [
    ["an old ledger confines nobody at home", plan, "gaveUntilMs === 0 && ", ""],
  ],
  "an administrator that release 0.4.0 has copied goes, and its limited service account stays": [
    ["an account arrives anew without its parent", plan, " || losesParent(own, sides)", ""],
  ],
  "the source's ledger cannot claim the copy's own users": [
    ["only a former source has given users", plan, " && key.createdAt.getTime() < gaveUntilMs", ""],
  ],
  "a deleted user does not return with a restored source": [
    ["the other site's deletions count", plan, "given.has(title)", "isCopied(given.get(title))"],
  ],
  "revocations that never arrived outlive the switches": [
    ["a deleted key never arrives", plan, 'sides.stored.get(title)?.state !== "withdrawn"', "false"],
    ["the source disables keys too", users, "acceptMissed(changes.missed)", "acceptMissed([])"],
  ],
  "a missed change disables the keys that depend on it, whatever the clocks say": [
    ["a missed change is not overwritten", plan, "if (replacesUnseen &&", "if (false &&"],
  ],
  "a restored source brings back neither old secrets nor old rights": [
    ["ids travel with the users", users, "sides.histories.get(title)", "undefined"],
  ],
  "revoked sessions travel both ways, but not for the copy's own roles": [
    ["only a copied role's people are logged out", users, "role === undefined ||", "true ||"],
  ],
  "many changes during an outage disable nobody": [
    ["an old change is not a missed one", plan, "hasKeptRoles &&", "false &&"],
  ],
  "a copy without settings follows the source's Deny, and keeps its own policy": [
    ["a Deny travels without the settings", copy, ", ...accessSettingKinds]", "]"],
    ["a copy's new policy keeps the source's Deny", "supernode/src/buckets/settings.ts", ", ...merged }", " }"],
  ],
  "no file arrives before a Deny that is older": [
    ["a confirmation brings the settings", copy, "async (seen) => copySettings(", "async (seen) => noop("],
  ],
  "only the operator gives up a bucket policy that never arrived": [
    ["following compares the access", "supernode/src/sites/sites.ts", "allowsMore && !force", "false"],
  ],
  "the copy's first snapshot waits for the users": [
    ["a first snapshot has users", "supernode/src/snapshots/scheduler.ts", "site.withUsers", "false"],
  ],
  "the copy's operator gets the users of a snapshot back": [
    ["only the first change is kept", former, "!kept.has(title)", "true"],
  ],
  "a missed change that only adds rights is reported and kept, and disables nobody": [
    ["a change tells that it only adds", plan, "!unseen.every(onlyAddsRights)", "true"],
  ],
  "a missed change disables nobody if it was repeated, or is about a bucket that stays": [
    ["only the replicated buckets are compared", plan, " && !permitsNoMore(permissions, own, find)", ""],
  ],
  "a missed move into a group that the bucket denies is not lost": [
    ["a group can take rights away", plan, "if (leavesDeniedGroup(", "if (false && leavesDeniedGroup("],
  ],
  "a key that is disabled at the copy stays so at both sites": [
    ["a revocation at the copy gets an id", "supernode/src/sites/offered-users.ts", "isRevocation && ", "false && "],
  ],
  "a revocation at the copy outlasts the round that is bringing the key": [
    [
      "an arrival overwrites no later revocation",
      "supernode/src/access/access-state.ts",
      "!change.isRevocation",
      "false",
    ],
    ["a later revocation stays the newest change", "supernode/src/sites/user-link.ts", "own && after", "false"],
  ],
  "a bucket follows the settings that only the promoted site has changed": [
    ["a promotion notes the settings", roles, "theirs.promotedAccess !== this.#accessHash(name)", "true"],
  ],
  "a restore of users undoes no revocation of its own site": [
    ["a restore knows this site's revocations", former, "isRevokedHere === true", "isRevokedHere === 0"],
  ],
  "so is one whose first site has lost it meanwhile": [
    ["a new copy learns where it began", roles, "theirs.beganHere === false", "false"],
  ],
  "a copied bucket policy lets nobody configure the copy": [
    ["a copy's policy allows no configuration", core, "!bucket || !isReadOnlyHere(bucket)", "true"],
  ],
  "a bucket that is back from the users' site is closed to them again": [
    ["a bucket remembers where it began", roles, "before.beganHere ?? (generation === 0", '(role === "copy"'],
  ],
  "a locked snapshot keeps its name when its original has other files": [
    ["a locked snapshot is not renamed", list, "isLocked(owner)", "false"],
  ],
  "a restore sends no file again": [
    ["the copy repeats a restore", histories, "listed.isRestored &&", "false &&"],
    ["the undo begins before the restore", copy, "!replicator.checkpoint.pass", "false"],
  ],
  "snapshots of files from before the rule arrive, and can be restored": [
    ["a graft keeps its chunks", "core/src/snapshots/graft.ts", "> inlineBytesMax", "< 0"],
  ],
  "users cannot change the snapshots of a copy": [
    ["only the replicator changes the list", snapshots, "if (refusal)", "if (false)"],
    ["a whole snapshot takes no graft", "datanode/src/content/files/versioned-changes.ts", " && one.arrivesAs", ""],
  ],
  "a promotion drops half a snapshot, and has the newest files": [
    ["an arriving snapshot is hidden", routes, " && !snapshot.arrivesAs", ""],
  ],
  "the next leader completes a snapshot, and starts over if it is wrong": [
    ["a snapshot is compared before it counts", "connectors/src/site/snapshots.ts", "if (first.done)", "if (true)"],
  ],
  "a handover waits for the snapshots, and they go back": [
    ["a handover counts snapshots", copy, " + pendingSnapshots", ""],
  ],
  "a snapshot stays unless it was deleted under the rule": [
    ["a deletion needs proof", list, "deleted.includes(idOf(own))", "true"],
    ["only a source gives proof", snapshots, 'role === "source"', "true"],
  ],
  "a snapshot that has lost files at the copy is made again": [
    ["a resync compares snapshots", copy, "confirm, unchecked,", "confirm, unchecked: new Set(),"],
  ],
  "a deletion waits for the lock at the copy": [["no deletion breaks a lock", list, " && !isLocked(own)", ""]],
  "a source whose SuperNode went back costs the copy no user or setting": [
    ["the source's leader is confirmed", routes, "requireConfirmed(state);", ""],
    ["a reseed ends the copying of users", "supernode/src/reseed/seed.ts", ".map(withFilesOnly)", ""],
  ],
  "a version that the source lacks for no reason outlasts the next write": [
    ["a known difference is set aside", histories, "wasKept && ", "false && "],
  ],
  "so does one that a full list of such files has left out": [
    ["a full list stands for all files", "connectors/src/replicate/replicator.ts", " || hasOverflowed()", ""],
  ],
  "the last snapshot waits for its successor": [["a rotation leaves a snapshot", list, " && !isNeeded", ""]],
  "versions, markers, locks and purges arrive with their ids and times": [
    ["the feed reports changes of history", "datanode/src/store/feed/change-log.ts", "withHistory || ", ""],
    ["ids name their site", "core/src/versions/change.ts", "history.siteId && ", "false && "],
  ],
  "only the present replicator writes a copy": [
    ["a copy is read-only", calls, "if (readOnly)", "if (false)"],
    ["a write names the turn", core, "turn === site.turn", "true"],
  ],
  "deletes survive an outage, also one that outlasts the feed": [
    ["a gap in the feed sets aside", "connectors/src/replicate/replicator.ts", '? "forked"', '? "missed"'],
  ],
  "no delete travels after the rule was removed": [
    ["the rule is checked after each read", copy, ", this.check(continues)", ""],
    ["a new rule does not replay the feed", copy, "stored?.sourceSince === run.sourceSince", "stored"],
  ],
  "a copy that has lost its files is not in sync": [
    ["the copy's own stamps are checked", copy, "stored?.ownCursor", ""],
  ],
  "a source that went back costs the copy nothing": [
    ["the source's stamps outlast a rule", copy, "stored?.checkpoint.seen", ""],
  ],
  "another bucket of the same name is neither followed nor demoted": [
    ["only its own family demotes a source", core, "theirs.family !== own.family", "false"],
  ],
  "both sites have written files": [
    ["a later generation demotes", core, 'return "demoted"', "return own.role"],
    ["only a handover is followed unasked", core, "own.isFenced && !theirs.isForced", "true"],
    ["what never arrived is set aside", histories, 'key.proof === "forked"', "false"],
  ],
  "a handover waits for the last write, whatever the clock says": [
    ["the feed is read after the fence", copy, "replicator.isDrainedAfter(fence.seenAtMs)", "true"],
  ],
  "a version that cannot go below a retained one is reported, and holds up no later change": [
    ["later versions pass a gap", histories, "hasGap && !isIdTaken &&", "false &&"],
    ["a gap above the retained version is filled", histories, "hasGap ||= match", "hasGap ||= !gapStays && match"],
    ["what makes room is set aside", histories, "of inTheWay) await target.setAside", "of []) await target.setAside"],
    ["a gap is reported", histories, 'room === "gap stays"', "false"],
  ],
  "a handover needs every DataNode": [["all DataNodes confirm the fence", roles, "if (unaware)", "if (false)"]],
  "after a forced promotion, the schedule spares the last snapshot that arrived": [
    ["the schedule knows of a forced promotion", "supernode/src/snapshots/scheduler.ts", "!site?.isForced", "true"],
  ],
  "a write that outlasts the demotion is not acknowledged": [
    ["the role is checked again", calls, "this.#siteRefusal(subject)", "false"],
  ],
});
