/** Mutation tests for PROTOCOL.md, "Receipts": removing any one rule must fail a story. */
import { fromRows } from "./mutant.js";

const check = "datanode/src/serve/large-files/receipt-check.ts";
const chunks = "datanode/src/store/chunks";
const issuer = `${chunks}/retention/receipt-issuer.ts`;
const otherChunk = "receipts prove nothing about another file, upload, chunk or content";
const once = "a receipt counts once, and not for a retry";
const reliedOn = "an abort frees nothing that a coordinator has relied on, now or later";
const coordinatorDown = "an abort frees nothing while the coordinator is down, nor after its restart";
const race = "an abort that races a put leaves the put without effect, or its chunk on W nodes";

export const mutants = fromRows(/without its chunk|has deleted|was accepted|has a receipt/, [
  ["a receipt is verified", otherChunk, check, "!timingSafeEqual(expected, receipt.bytes)", "false"],
  ["it names its chunk", otherChunk, `${chunks}/retention/receipt.ts`, "text.set(keyBytes, at);", "text.fill(0, at);"],
  ["it names the content", otherChunk, `${chunks}/retention/receipt.ts`, "[size, checksum]", "[0, 0]"],
  [
    "receipts must make a write quorum",
    "one holder's receipt is no quorum, however it is repeated, renamed or cut",
    "datanode/src/serve/large-files/durability-check.ts",
    'return hasQuorum(voters, "write", (node) => holders.includes(node));',
    "return holders.length > 0;",
  ],
  ["a receipt counts once", once, check, " || key.spent.has(receipt.serial)", ""],
  ["a retry asks the holders", once, "datanode/src/serve/large-files/large-puts.ts", " && !mayHaveRun &&", " &&"],
  [
    "a receipt must be newer than the key's arrival",
    "a node that gets the key after an abort does not accept the receipts",
    check,
    "receipt.serial < key.firstSerial || ",
    "",
  ],
  [
    "a key is used only for a short time",
    "receipts are void when their lease has ended",
    check,
    " || !this.#stillHolds(node, key.asked)",
    "",
  ],
  [
    "the monotonic clock limits that time",
    "a key grows old although the wall clock stands still",
    check,
    "clock.nowMs() - asked.nowMs >= validityMs",
    "false",
  ],
  [
    "the wall clock limits that time",
    "a key grows old while the machine is suspended",
    check,
    "Math.abs(clock.wallMs() - asked.wallMs) >= validityMs",
    "false",
  ],
  [
    "a key is for one layout",
    "a key ends with its layout",
    check,
    "store.view.layout?.number === asked.layout",
    "true",
  ],
  [
    "a key is for one connection",
    "the receipt of a holder that has restarted is void",
    check,
    "pieces.connectionTo(node) === asked.connection",
    "true",
  ],
  ["a withdrawn receipt is void", race, check, 'key.spent.set(serial, "withdrawn");', ""],
  ["a used receipt cannot be withdrawn", race, check, 'key.spent.get(serial) === "used"', "false"],
  [
    "an abort waits for the withdrawal",
    reliedOn,
    `${chunks}/retention/unfinished-uploads.ts`,
    'receipts.isOpen(uploadKey.toString("latin1"))',
    "false",
  ],
  ["all who have the key must agree", race, issuer, "answers.every(Boolean)", "answers.some(Boolean)"],
  ["a forgotten receipt counts as used", reliedOn, issuer, "newUploads.delete(name);", "this.#open.delete(name);"],
  [
    "silence is no agreement",
    coordinatorDown,
    "datanode/src/content/pieces/piece-peers.ts",
    "} catch {\n      return false;",
    "} catch {\n      return true;",
  ],
  [
    "a node that has forgotten the key does not agree",
    coordinatorDown,
    check,
    "if (!key || serial < key.firstSerial) return false;",
    "if (!key) return true;",
  ],
  [
    "nor does one that has got the key again",
    "a coordinator that has restarted does not vouch for what it may have accepted before",
    check,
    "!key || serial < key.firstSerial",
    "!key",
  ],
  [
    "an upload with a receipt is never abortable on disk",
    "an abort frees nothing after the holder's restart",
    `${chunks}/chunk-index.ts`,
    "!receipts.isOpen(name)",
    "true",
  ],
  [
    "only the first piece of an upload gets a receipt",
    "an upload that is abortable on disk gets no receipt",
    `${chunks}/chunk-writer.ts`,
    " && !change.upload(uploadPartOf(keyBytes))",
    "",
  ],
]);
