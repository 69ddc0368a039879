import { expect, test } from "@jest/globals";
import { allowedLosses, CopyJudgement, losableParts } from "../src/whole-copy.js";

function judge(flags = {}) {
  const lines = [];
  const output = { note: (text) => lines.push(`note ${text}`), problem: ({ message }) => lines.push(message) };
  const judgement = new CopyJudgement(allowedLosses(flags), output);
  return { judgement, lines, lose: (part) => judgement.lose({ part, subject: "b/a", message: "it is refused" }) };
}

test("a loss is listed with the flag that accepts it, and the copy is not whole", () => {
  const { judgement, lines, lose } = judge({ "allow-loss": ["acl"] });
  expect(lose("tags")).toBe("listed");
  expect(lines).toEqual(["b/a: it is refused (--allow-loss tags accepts this loss)"]);
  expect(judgement.isWhole).toBe(false);
});

test("remarks and accepted losses leave the copy whole, and each part is told once", () => {
  const { judgement, lines, lose } = judge({ "allow-loss": ["tags,acl", "users"], "allow-plaintext": true });
  judgement.remark({ subject: "b/a", message: "its class is STANDARD" });
  for (const part of ["tags", "tags", "acl", "users", "encryption"]) expect(lose(part)).toBe("allowed");
  expect(lines).toHaveLength(5);
  expect(judgement.isWhole).toBe(true);
});

test("what an earlier run has written is not said to be left out", () => {
  const { judgement, lines, lose } = judge();
  lose("locks");
  judgement.lose({ part: "locks", subject: "b/a", message: "it is refused", isWritten: true });
  expect(lines).toEqual(["b/a is left out: it is refused", "b/a: it is refused"]);
});

test.each(["content", "locks", "encryption", "denials"])("--allow-loss never lets a file go without its %s", (part) => {
  expect(() => judge({ "allow-loss": [part] })).toThrow(`users; not "${part}"`);
  expect(judge({ "allow-loss": losableParts }).lose(part)).toBe("left out");
});
