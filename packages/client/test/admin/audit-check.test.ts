import { describe, expect, test } from "@jest/globals";
import { AuditGap, type AuditHead, type ExpiredAudit } from "@quorumfs/proto";
import { auditFileStart, type AuditPoint, firstAuditPoint, sealAuditBlock } from "@quorumfs/security";
import { AuditChecker } from "../../src/admin/audit-check.js";

const log = "0a".repeat(16);

interface Written {
  readonly files: readonly string[];
  /** The head that was reported after each block. */
  readonly heads: readonly AuditHead[];
}

/** Writes a log from files, each a list of blocks of entries. Block n is reported to the SuperNode at second n. */
function write(files: readonly (readonly (readonly string[])[])[], name = log): Written {
  let point: AuditPoint = firstAuditPoint;
  const heads: AuditHead[] = [];
  const texts = files.map((blocks) => {
    let text = "";
    for (const [index, entries] of blocks.entries()) {
      const atMs = (heads.length + 1) * 1000;
      const start = index === 0 ? auditFileStart({ log: name, ...point, atMs }) : "";
      const body = `${start}${entries.map((entry) => `{"at":${atMs},"path":"${entry}"}\n`).join("")}`;
      const count = point.entries + entries.length;
      const { bytes, seal } = sealAuditBlock(body, { before: point, entries: count, atMs });
      text += bytes.toString();
      point = seal;
      heads.push({ node: 1, log: Buffer.from(name, "hex"), entries: count, hash: Buffer.from(seal.hash, "hex"), atMs });
    }
    return text;
  });
  return { files: texts, heads };
}

function check(
  files: readonly string[],
  { heads, expired = 0 }: { readonly heads: readonly AuditHead[]; readonly expired?: number },
) {
  const checker = new AuditChecker({ node: 1, heads });
  for (const [index, text] of files.entries()) {
    const half = Math.floor(text.length / 2);
    checker.add(`audit-${index}.log`, Buffer.from(text.slice(0, half)));
    checker.add("", Buffer.from(text.slice(half)));
  }
  const gone: ExpiredAudit[] = expired === 0 ? [] : [{ node: 1, log: Buffer.from(log, "hex"), entries: expired }];
  const { findings, entries, provedUntil } = checker.result(gone);
  const told = findings.map(({ kind, after, before, message }) => [
    kind,
    (after?.getTime() ?? 0) / 1000,
    (before?.getTime() ?? 0) / 1000,
    message,
  ]);
  return { told, entries, provedUntil: provedUntil?.getTime() };
}

const blocks = [[["a", "b"], ["c"]], [["d"], [], ["e", "f"]], [["g"]]];
const { files, heads } = write(blocks);
const [first = "", second = "", third = ""] = files;

test("an intact log passes, even if it is ahead of what the SuperNode knows", () => {
  expect(check(files, { heads })).toEqual({ told: [], entries: 7, provedUntil: 6000 });
  expect(check(files, { heads: heads.slice(0, 4) })).toEqual({ told: [], entries: 7, provedUntil: 4000 });
  expect(check(files, { heads: [] })).toEqual({ told: [], entries: 7, provedUntil: undefined });
  expect(check([], { heads: [] })).toEqual({ told: [], entries: 0, provedUntil: undefined });
});

test("expired entries are not reported as missing", () => {
  expect(check([second, third], { heads, expired: 3 }).told).toEqual([]);
  expect(check(files, { heads, expired: 3 }).told).toEqual([]);
});

describe("detects tampering", () => {
  test.each([
    [
      "an entry that was edited",
      [first, second.replace('"d"', '"x"'), third],
      ["edited", 2, 3, "entry 4 is not as it was written"],
    ],
    [
      "an edit with all hashes recomputed",
      write([blocks[0] ?? [], [["x"], [], ["e", "f"]], [["g"]]]).files,
      ["edited", 2, 3, "entries were changed or removed, and the hashes after them computed anew"],
    ],
    ["a missing middle file", [first, third], ["removed", 2, 6, "3 entries in the middle are missing"]],
    [
      "a missing first file",
      [second, third],
      ["removed", 0, 3, "3 entries at the beginning are missing, and had not expired"],
    ],
    ["a missing last file", [first, second], ["removed", 5, 6, "1 entry at the end is missing"]],
    [
      "a truncated last file",
      [first, second.slice(0, second.indexOf('"e"') - 12)],
      ["removed", 4, 6, "3 entries at the end are missing"],
    ],
    ["a missing log", [], ["removed", 0, 6, "a whole log of 7 entries is missing"]],
    [
      "a log that was replaced by another",
      write([[["a"]]], "0b".repeat(16)).files,
      ["removed", 0, 6, "a whole log of 7 entries is missing"],
    ],
  ])("%s", (_what, now, finding) => {
    expect(check(now, { heads }).told).toEqual([finding]);
  });

  test("reports files that are in the wrong order", () => {
    expect(check([second, first, third], { heads }).told.length).toBeGreaterThan(0);
  });
});

describe("an accepted finding", () => {
  function run(texts: readonly string[], proof: { heads: readonly AuditHead[]; accepted?: readonly AuditGap[] }) {
    const checker = new AuditChecker({ node: 1, ...proof });
    for (const text of texts) checker.add("audit.log", Buffer.from(text));
    const messages = checker.result([]).findings.map(({ message }) => message);
    return { messages, accepted: checker.gaps.map((gap) => AuditGap.fromPartial({ ...gap, acceptedAtMs: 6500 })) };
  }

  test.each([
    ["the beginning is missing", [second, third]],
    ["the middle is missing", [first, third]],
    ["the end is missing", [first, second]],
    ["the whole log is missing", []],
    ["an entry was edited", [first.replace('"c"', '"x"'), second, third]],
    ["the log was rewritten", write([[["a", "b"], ["x"]], [["d"], [], ["e", "f"]], [["g"]]]).files],
  ])("is not reported again: %s", (_what, texts) => {
    const { messages, accepted } = run(texts, { heads });
    expect(messages).toHaveLength(1);
    expect(run(texts, { heads, accepted }).messages).toEqual([]);
  });

  test("does not hide a later edit elsewhere", () => {
    const { accepted } = run([first, third], { heads });
    const edited = [first.replace('"c"', '"x"'), third];
    expect(run(edited, { heads, accepted }).messages).toEqual(["entry 3 is not as it was written"]);
  });

  test("lets a truncated log continue, but reports a second truncation at the same place", () => {
    const { accepted } = run([first, second], { heads });
    const continued = write([...blocks.slice(0, 2), [["other"]]]);
    const later = [...heads, ...continued.heads.slice(-1).map((head) => ({ ...head, atMs: 7000 }))];
    expect(run(continued.files, { heads: later, accepted }).messages).toEqual([]);
    expect(run([first, second], { heads: later, accepted }).messages).toEqual(["1 entry at the end is missing"]);
  });
});
