/** Mutation tests for PROTOCOL.md, "When an upload ends": removing any one rule must fail a story. */
import { fromRows } from "./mutant.js";

const retention = "core/src/content/retention.ts";
const keeper = "datanode/src/store/chunks/retention/chunk-keeper.ts";
const notices = "datanode/src/content/files/keep-notices.ts";
const changes = "datanode/src/serve/files/file-changes.ts";
const ended = "datanode/src/maintain/gc/ended-uploads.ts";

const leaking = fromRows(/space has not come back/, [
  ["a short lease ends", "can be resumed", ended, "silence >= shortLeaseSearches", "false"],
  [
    "merged notices keep the closed uploads",
    "quick overwrites",
    notices,
    "closed.push(...notice.closed)",
    "closed.splice(0, 1, ...notice.closed)",
  ],
  [
    "a node sends its notices before it stops",
    "a node that stops",
    "datanode/src/datanode.ts",
    "content.notices.drain()",
    "content.notices.close()",
  ],
  ["an overtaken notice asks for a check", "has overtaken", keeper, "({ needsCheck }) => needsCheck", "() => false"],
  ["so does an overtaken sweep", "behind a new version", keeper, "isNamed) : !adds", "isNamed) : false"],
  [
    "a new head inherits the proof of a purge",
    "right after the purge",
    "core/src/versions/change.ts",
    "head.ring.every(isRefusal)",
    "true",
  ],
  ["a late part is retired", "late part needs", keeper, 'this.#lateChunks.set(key.toString("latin1"), {});', ""],
  ["another attempt's mark keeps nothing", "comes second", changes, "!isOwn && request.upload", "false"],
  ["a client learns that its upload is unused", "comes second", changes, ", uploadMayBeUnused: true", ""],
  ["holders abort other attempts", "idle attempt", ended, "await chunks.abortUpload(owner, upload);", ""],
  ["holders look for marks", "arrives after", ended, "await this.#searchMarks(signal);", ""],
  ["a completion tells all nodes", "leaves out", changes, " && !hasUnusedChunks", ""],
  ["a small completion closes its upload", "small completion", changes, " || hasUnusedChunks === true", ""],
  ["an abort is carried out later", "the only copy", ended, "aborts.wakeWithin(gatherMs)", "undefined"],
  ["an abort needs no quarantine", "nothing aside", keeper, 'quarantines && end.kind === "closed"', "quarantines"],
  ["leases end with their bucket", "deleted bucket", keeper, "clock) : Infinity", "clock) : 0"],
]);

const losing = fromRows(/needed chunks were retired/, [
  [
    "a notice names only chunks of the chosen value",
    "second completion",
    changes,
    "= isOwnValue(request, result)",
    "= true",
  ],
  ["a notice that adds inherits nothing", "retry with other chunks", notices, 'notice.closed ? "!" : ""', '""'],
  ["only a lease can be closed", "reuses the id", retention, 'upload?.kind === "leased" && (end.kind', "(end.kind"],
  ["only its mark closes an upload", "refused completion", ended, "mark && !isRefusal(mark)", "true"],
  ["only an idle attempt is aborted", "still growing", ended, " && last.bytes === leased.bytes", ""],
  [
    "an attempt without chunks looks for the mark",
    "idle attempt",
    "datanode/src/serve/large-files/large-puts.ts",
    " || request.upload !== undefined",
    "",
  ],
  ["an abort spares running puts", "put that is running", ended, "!running.has(uploadName(upload))", "true"],
  ["every node must answer", "cut off", ended, '"rejected") return undefined;', '"rejected") continue;'],
  ["the question voids receipts", "are void", "datanode/src/serve/serve.ts", "receipts.voidKeys(holder);", ""],
  [
    "an identity round follows",
    "fences off",
    "datanode/src/content/files/owner-walks.ts",
    "await neededChunks.settle({ ...file, orTombstone: true }, signal)",
    "await neededChunks.read(file, signal)",
  ],
  [
    "counting restarts an abort",
    "after the question",
    "datanode/src/store/chunks/retention/upload-leases.ts",
    "if (lease?.abortId !== undefined) return undefined;",
    "",
  ],
  ["each abort has its id", "second abort", retention, "upload.abortId === end.abortId", "isAborted(upload)"],
  ["a late chunk needs its upload's version", "no version names", keeper, " && named.spansOf(upload).length > 0", ""],
  ["only a short lease ends early", "can be resumed", ended, "signOfLife !== undefined", "true"],
  ["a short lease is renewed", "waits for the source", ended, "signOfLife === last.signOfLife", "true"],
  ["the views must be as new", "older view", ended, "answer.value.revision < revision", "false"],
  [
    "only members count chunks",
    "would not ask",
    "datanode/src/serve/chunks/chunk-routes.ts",
    "forVote && isFromNode(call)",
    "false",
  ],
]);

export const mutants = [...leaking, ...losing];
