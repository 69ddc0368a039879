import { describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { TestTerminal } from "@quorumfs/test-support/cli";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { Printer } from "../../src/output/printer.js";

describe("printer", () => {
  const rows = [
    { name: "a", size: 1 },
    { name: "b", size: 2 },
  ];

  async function print(format: "table" | "json" | "jsonl", under?: string, count = 2): Promise<string> {
    const terminal = new TestTerminal();
    const printer = new Printer(terminal, format);
    const sink = printer.rows<{ name: string }>({ line: ({ name }) => `- ${name}`, ...(under ? { under } : {}) });
    for (const row of rows.slice(0, count)) await sink.add(row);
    await sink.end(under ? { value: { summary: { files: count } }, text: `${count} files` } : undefined);
    return terminal.out;
  }

  it("prints one line per row for table", async () => {
    expect(await print("table")).toBe("- a\n- b\n");
  });

  it.each([0, 1, 2])("prints an array of %d rows for json", async (count) => {
    expect(JSON.parse(await print("json", undefined, count))).toEqual(rows.slice(0, count));
  });

  it.each([0, 1, 2])("prints %d rows and a summary in one object for json", async (count) => {
    expect(JSON.parse(await print("json", "files", count))).toEqual({
      files: rows.slice(0, count),
      summary: { files: count },
    });
  });

  it("prints one object per line for jsonl", async () => {
    const lines = (await print("jsonl", "files")).trimEnd().split("\n");
    expect(lines.map((line): unknown => JSON.parse(line))).toEqual([...rows, { summary: { files: 2 } }]);
  });

  it.each(["table", "jsonl"] as const)("%s: writes a single line immediately, and batches a burst", async (format) => {
    const terminal = new TestTerminal();
    const writes: number[] = [];
    const write = terminal.write.bind(terminal);
    terminal.write = async (data) => {
      await new Promise((resolve) => setImmediate(resolve));
      writes.push(String(data).trimEnd().split("\n").length);
      return write(data);
    };
    const sink = new Printer(terminal, format).rows<{ name: string }>({ line: ({ name }) => `- ${name}` });
    await sink.add({ name: "slow" });
    await turnUntil(() => terminal.out.includes("slow\n") || terminal.out.includes('slow"}\n'));
    for (let index = 0; index < 1000; index += 1) await sink.add({ name: `${index}` });
    await sink.end();
    expect(writes).toEqual([1, 1, 999]);
  });

  it("reports a failed write on the next print", async () => {
    const terminal = new TestTerminal();
    terminal.write = async () => {
      throw new QuorumError({ code: "resource_exhausted", message: "the disk is full" });
    };
    const sink = new Printer(terminal, "jsonl").rows({ line: () => "" });
    await sink.add({});
    await expect(sink.end()).rejects.toMatchObject({ code: "resource_exhausted" });
  });

  it.each(["json", "jsonl"] as const)("%s: prints an error as JSON on standard error", (format) => {
    const terminal = new TestTerminal();
    const details = { currentVersion: 3, mayHaveRun: true };
    new Printer(terminal, format).problem(new QuorumError({ code: "precondition_failed", message: "no", details }));
    expect(JSON.parse(terminal.err)).toEqual({
      error: { code: "precondition_failed", message: "no", details: { currentVersion: 3 } },
    });
  });

  it("adds the request id to an error if the DataNode logs can explain that error", () => {
    const terminal = new TestTerminal();
    const printer = new Printer(terminal, "table");
    const details = { requestId: "cd".repeat(16) };
    printer.problem(new QuorumError({ code: "quorum_unavailable", message: "needed 2 answers, got 1", details }));
    printer.problem(new QuorumError({ code: "not_found", message: "files/x does not exist", details }));
    expect(terminal.err.split("\n")).toEqual([
      `quorumfs: needed 2 answers, got 1 [request ${"cd".repeat(16)}]`,
      "quorumfs: files/x does not exist",
      "",
    ]);
  });
});
