import { describe, expect, it } from "@jest/globals";
import { CliBench, TestTerminal } from "@quorumfs/test-support/cli";
import { parseCommandLine } from "../src/adapters/parse-command-line.js";
import { command } from "../src/command.js";
import { commands } from "../src/commands/index.js";
import type { Context } from "../src/context.js";
import { Printer } from "../src/output/printer.js";
import { MemoryCluster } from "./fakes/memory-cluster.js";

const parse = (args: readonly string[], environment: Record<string, string> = {}) =>
  parseCommandLine({ version: "1.2.3", commands, args, environment });

describe("command line", () => {
  it("prefers a flag to the environment, and the environment to the default", async () => {
    const fromDefault = await parse(["--print-config"]);
    expect(fromDefault).toMatchObject({ config: { endpoints: ["127.0.0.1:7000"], timeoutMs: 30_000 } });
    const environment = { QUORUMFS_ENDPOINT: "a:1,b:2", QUORUMFS_TIMEOUT: "5s" };
    expect(await parse(["--print-config"], environment)).toMatchObject({
      config: { endpoints: ["a:1", "b:2"], timeoutMs: 5000 },
    });
    expect(await parse(["--print-config", "-e", "c:3"], environment)).toMatchObject({
      config: { endpoints: ["c:3"], timeoutMs: 5000 },
    });
  });

  it.each([[["put", "--help"]], [["bucket", "create", "--help"]], [["--version"]], [[]], [["help", "put"]]])(
    "prints help or the version for %j",
    async (args) => {
      expect(await parse(args)).toMatchObject({ kind: "text" });
    },
  );

  it("lists the commands in short groups, by job", async () => {
    const { text } = await parse(["--help"]);
    const groups = text.slice(0, text.indexOf("\n\nCommon options")).split("\n\n").slice(2);
    const sizes = groups.map((group) => group.match(/^ {2}quorumfs /gm).length);
    expect(sizes.reduce((sum, size) => sum + size)).toBe(commands.length);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(12);
    expect(text).toContain("\n\nGive access:\n  quorumfs key ");
    expect((await parse(["bucket", "--help"])).text).toContain("Commands:\n  quorumfs bucket ");
  });

  it.each([
    [["-o", "json"], "missing command; see quorumfs --help"],
    [["cert"], "cert needs a command: authority, client; see quorumfs cert --help"],
    [["frobnicate"], 'unknown command "frobnicate"; see quorumfs --help'],
    [["ln", "a", "b"], 'unknown command "ln"; see quorumfs --help'],
    [["bucket", "creat", "x"], 'unknown command "creat"; did you mean create? see quorumfs bucket --help'],
    [["put", "--foo", "a", "b"], "unknown argument: foo; see quorumfs put --help"],
    [["ls", "--timeout", "soon"], '"soon" is not a duration; write it as 500ms, 30s, 5m or 1h30m (from --timeout)'],
    [["ls", "--parallel", "0"], "--parallel must be a whole number from 1 to 256, got 0"],
  ])("rejects %j", async (args, message) => {
    await expect(parse(args)).rejects.toMatchObject({ code: "invalid_argument", message });
  });

  it.each([
    ["pit x", "put"],
    ["sl", "ls"],
    ["LS", "ls"],
    ["del files/a", "rm"],
    ["-e a:1 rb old", "bucket delete"],
    ["mb --help", "bucket create"],
    ["drain 3", "node drain"],
    ["bucket add x", "create or set"],
    ["info", "stat or status"],
  ])("for %s, suggests %s", async (line, meant) => {
    await expect(parse(line.split(" "))).rejects.toThrow(`; did you mean ${meant}? `);
  });

  it.each([
    [["--", "files/x"], ["files/x"]],
    [
      ["--", "-name", "files/x"],
      ["-name", "files/x"],
    ],
    [["-name-", "--", "a"], undefined],
    [
      ["a", "--", "--", "--output", "-o"],
      ["a", "--", "--output", "-o"],
    ],
    [
      ["--", "-", "--print-config", "--config=none"],
      ["-", "--print-config", "--config=none"],
    ],
    [
      ["-", "b"],
      ["-", "b"],
    ],
  ])("finds the operands in %j, even those that look like flags", async (args, operands) => {
    let given: readonly string[] | undefined;
    const spy = command({
      names: ["spy"],
      operands: "<words..>",
      shape: "WORD...",
      describe: "",
      options: { after: { type: "string" } },
      examples: [],
      run: async (input) => {
        given = input.operands;
        expect(input.values.after).toBe("-");
      },
    });
    const line = { version: "1.2.3", commands: [spy], args: ["spy", "--after", "-", ...args], environment: {} };
    const parsed = await parseCommandLine(line).catch(() => undefined);
    if (parsed?.kind === "run") await parsed.run({ printer: new Printer(new TestTerminal(), "table") } as Context);
    expect(given).toEqual(operands);
  });
});

it("lowers --parallel to fit the open-file limit, and says so", async () => {
  const cluster = new MemoryCluster();
  const bench = new CliBench(cluster);
  try {
    await bench.write(Object.fromEntries(Array.from({ length: 40 }, (_, index) => [`d/${index}`, "x"])));
    let [open, most] = [0, 0];
    const put = cluster.put.bind(cluster);
    cluster.put = async (...args) => {
      open += 1;
      most = Math.max(most, open);
      // The first puts wait for each other, because their files are not all read in the same turn of the event loop.
      do await new Promise((resolve) => setImmediate(resolve));
      while (most < 8);
      open -= 1;
      return put(...args);
    };
    const args = ["put", "-r", bench.path("d"), "files", "--parallel", "32"];
    expect(await bench.run(args, { filesMax: 16 })).toMatchObject({
      code: 0,
      err: "quorumfs: working on 8 files at once instead of 32, because this process may only open 16; see ulimit -n\n",
    });
    expect(most).toBe(8);
  } finally {
    bench.close();
  }
});
