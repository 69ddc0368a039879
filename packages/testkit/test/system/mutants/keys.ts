/** No rotation of a named key loses an object, and each rule that ensures this is needed. */
import { byStory } from "./mutant.js";

const writer = "client/src/keys/accepted-keys.ts";
const record = "client/src/keys/key-record.ts";
const objects = "client/src/keys/wrapped-objects.ts";
const rewrap = "connectors/src/keys/rewrap.ts";
const fence = "datanode/src/content/files/key-fence.ts";
const changes = "datanode/src/content/files/versioned-changes.ts";
const routes = "datanode/src/maintain/key-fence-routes.ts";
const mutation = "core/src/register/mutation.ts";
const copy = "connectors/src/site/bucket-copy.ts";
const demands = "datanode/src/cluster/default-encryption.ts";

export const mutants = byStory({
  "plain text replaces no encrypted file": [
    ["the vote looks at the key of the file", mutation, "guardedEncryption(this.#request.keyGuard, current)", "false"],
    ["a refusal for the file's key leaves no mark", mutation, 'current && verdict === "guarded"', "false"],
    ["an empty file keeps the key too", demands, 'path.endsWith("/") && ', ""],
  ],
  "under auto-encryption, no plain text is stored": [
    ["DataNodes enforce auto-encryption", demands, "view.encryptsByDefault &&", "false &&"],
  ],
  "a site with auto-encryption begins a copy only once its source encrypts": [
    ["a copy needs an encrypting source", copy, "else this.#requireEncryptingSource(there, first);", ""],
  ],
  "a wrong key wraps nothing": [["a writer holds the current version", writer, "if (candidates[0])", "if (false)"]],
  "nor does it in a store without a record": [
    ["the first write waits for the listing", writer, "!keys.isComplete", "false"],
    ["without a current version, a writer holds a needed one", writer, "[required] : needed", "[required] : []"],
  ],
  "a gateway with an old file follows a rotation": [
    ["a writer wraps under the current version", writer, "version === preferred.version", "true"],
    ["a writer's read of the record expires", record, "nowMs() + leaseMs", "nowMs() + Infinity"],
    ["a writer checks again before the vote", writer, "!used ||", "true ||"],
    ["a writer never goes back", writer, "if (!known) return true;", "return true;"],
  ],
  "a second site follows a rotation that an object has brought first": [
    ["a version that an object has brought is new", writer, "known.wasNeverCurrent === true", "false"],
    ["a version that has been current is not new", writer, "known.wasNeverCurrent === true", "true"],
  ],
  "a rebuilt record calls no old version new": [
    ["only a complete record knows what was never current", record, "keys.isComplete || undefined", "true"],
  ],
  "nor is a version new that was unneeded, and is kept": [
    ["an unneeded version is no longer new", rewrap, ", wasNeverCurrent: undefined", ""],
  ],
  "a second site retires the old key of a locked object": [
    ["a rewrap leaves a rewrapped copy alone", rewrap, "object.isReadOnly &&", "false &&"],
  ],
  "but not if its new wrapping opens nothing": [
    ["a rewrap tries the wrapping of a copy", rewrap, "(await isNeedless())", "before === version"],
  ],
  "a locked copy catches up with two rewraps at once": [
    [
      "a lock admits several wrappings at once",
      "core/src/content/envelope.ts",
      "added.reduceRight",
      "[after.wrapped].reduceRight",
    ],
  ],
  "nothing moves to a version that a gateway lacks": [
    ["a writer asks who holds the next version", writer, "await this.#isHeldByAll(preferred)", "true"],
    ["a rewrap asks who holds the next version", rewrap, "await requireHeldByAll(record, targets);", ""],
  ],
  "a rewrap with a wrong or old file is refused": [
    ["a rewrap holds the current version", writer, "await this.#requireAgreement(keys, wanted);", ""],
    ["a rewrap never goes back to an unneeded version", writer, 'known?.state !== "unneeded"', "true"],
  ],
  "a rewrap does not undo a change of the null version's key": [
    ["the rewrap of a null version is conditional", objects, 'versionId !== "null"', "true"],
  ],
  "a late write replaces nothing, until an operator keeps its key": [
    ["puts are fenced", fence, 'intent.kind !== "put"', "true"],
    ["an unneeded version is fenced", fence, 'known?.state !== "unneeded" && ', ""],
    ["a refusal needs a new read", fence, "Of(await this.#reload()", "Of(await (this.#cached ?? this.#reload())"],
  ],
  "the replicas refuse an ACCEPT that has passed its coordinator's fence": [
    ["a replica is fenced before it settles", routes, "await keyFence.seal();", ""],
  ],
  "the fence outlasts a restart, also if the record is a large file": [
    ["a DataNode that starts reads the record", fence, "this.#cached && ", "!this.#cached || "],
  ],
  "a late change of the envelope is refused": [["rewraps are fenced", changes, "change.rewrap", "false"]],
  "a write behind the count is not lost": [
    ["a marked version is fenced", fence, " && !known?.retiringBy", ""],
    ["the fence stands before the count begins", rewrap, "await settle();", ""],
  ],
  "the next rewrap lifts the fence of one that was killed": [
    ["restores are fenced", changes, "target?.attributes", "undefined"],
  ],
  "a rewrap that fails lifts its fence": [["a failure removes the marks", rewrap, "unmarking({})", "(keys) => keys"]],
  "a second site brings nothing under an unneeded version, and says so": [
    ["a site lifts no fence", record, "(known) => known", "asNeeded"],
  ],
  "a DataNode confirms the fence only after its running votes": [
    ["running votes end first", fence, "await Promise.allSettled(this.#running);", ""],
  ],
  "nothing is unneeded while a DataNode is down": [
    ["all DataNodes confirm", "client/src/admin/recovery.ts", "if (!channel)", "if (!channel) return; if (false)"],
  ],
  "a vote that only one replica has cast is not lost": [
    ["undecided votes are settled", routes, "await keyFence.seal();", "return {};"],
  ],
  "a write right before the mark keeps its key": [["a find removes the mark", record, " && !known.retiringBy", ""]],
  "so does a snapshot that is being taken during the count": [
    ["new snapshots are listed last", objects, 'snapshots !== "none"', "false"],
    ["that listing waits for snapshots that are being taken", objects, "await awaitSnapshots?.();", ""],
  ],
  "and one that is still arriving from the other site": [
    ["an arriving snapshot stops the count", routes, "=> arrivesAs", "=> false"],
  ],
  "a rewrap does not take another's mark for its own": [
    ["a mark names its run", rewrap, "one.retiringBy === run", "one.retiringBy"],
  ],
  "two changes of the record at once both count": [["the record changes conditionally", record, ", ...condition", ""]],
});
