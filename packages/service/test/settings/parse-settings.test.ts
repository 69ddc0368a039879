import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { type Parsed, parseSettings } from "../../src/settings/adapters/parse-settings.js";
import type { Settings } from "../../src/settings/settings.js";

const settings = {
  port: { type: "number", default: 7000, describe: "Port" },
  "data-dir": { type: "string", default: "data", describe: "Directory" },
  endpoint: { type: "array", string: true, default: ["a:1"], describe: "Where" },
  verify: { type: "boolean", default: false, describe: "Check" },
} satisfies Settings;

const options = { name: "quorumfs-x", description: "Does x.", version: "1.2.3", settings, examples: [] };

function parse(args: string, environment: Record<string, string> = {}): Promise<Parsed<typeof settings>> {
  return parseSettings(options, args.split(" ").filter(Boolean), environment);
}

async function valuesOf(args: string, environment?: Record<string, string>): Promise<Record<string, unknown>> {
  const parsed = await parse(args, environment);
  if (parsed.kind === "text") throw new Error("printed instead");
  const { port, endpoint, verify } = parsed.values;
  return { port, dataDir: parsed.values["data-dir"], endpoint, verify };
}

async function withFile(content: string | Uint8Array, use: (path: string) => Promise<void>): Promise<void> {
  const directory = await temporaryDirectory("quorumfs-");
  try {
    const path = join(directory.path, "config.json");
    await writeFile(path, content);
    await use(path);
  } finally {
    await directory.remove();
  }
}

describe("settings", () => {
  test("refuses a megabyte of nested brackets", async () => {
    const brackets = "[".repeat(500_000);
    await withFile(`{ endpoint: ${brackets}${"]".repeat(500_000)} }`, (path) =>
      expect(parse(`--config ${path}`)).rejects.toThrow("or a list of those"),
    );
  });

  test("uses the defaults when nothing is set", async () => {
    expect(await valuesOf("")).toEqual({ port: 7000, dataDir: "data", endpoint: ["a:1"], verify: false });
  });

  test("flags override the environment, which overrides the file, which overrides defaults", async () => {
    await withFile('{ "port": 1, "data-dir": "file", "endpoint": ["f:1", "f:2"] }', async (path) => {
      const file = `--config ${path}`;
      const environment = { QUORUMFS_PORT: "2", QUORUMFS_ENDPOINT: "e:1,e:2" };
      expect(await valuesOf(file)).toMatchObject({ port: 1, dataDir: "file", endpoint: ["f:1", "f:2"] });
      expect(await valuesOf(file, environment)).toMatchObject({ port: 2, dataDir: "file", endpoint: ["e:1", "e:2"] });
      expect(await valuesOf(`${file} --port 3 --endpoint x:1 --endpoint x:2`, environment)).toMatchObject({
        port: 3,
        dataDir: "file",
        endpoint: ["x:1", "x:2"],
      });
    });
  });

  const annotated = '{\n  // Where it listens.\n  "port": 1, /* and */ "data-dir": "ä//b",\n}\n';

  test.each([
    ["UTF-8", Buffer.from(annotated)],
    ["UTF-8 with a byte-order mark", Buffer.from(`\ufeff${annotated}`)],
    ["UTF-16 with a byte-order mark", Buffer.from(`\ufeff${annotated}`, "utf16le")],
    ["big-endian UTF-16", Buffer.from(`\ufeff${annotated}`, "utf16le").swap16()],
  ])("reads a file with comments and a trailing comma, in %s", async (_, content) => {
    await withFile(content, async (path) => {
      expect(await valuesOf(`--config ${path}`)).toMatchObject({ port: 1, dataDir: "ä//b" });
    });
  });

  test("a number given for a string setting becomes a string, as on the command line", async () => {
    await withFile('{ "port": 1, "data-dir": 2026, "endpoint": [5] }', async (path) => {
      expect(await valuesOf(`--config ${path}`)).toMatchObject({ port: 1, dataDir: "2026", endpoint: ["5"] });
    });
  });

  test("the file may be named by the environment", async () => {
    await withFile('{ "port": 1 }', async (path) => {
      expect(await valuesOf("", { QUORUMFS_CONFIG: path })).toMatchObject({ port: 1 });
    });
  });

  test("a switch can be turned on by the environment and off again by a flag", async () => {
    expect(await valuesOf("", { QUORUMFS_VERIFY: "true" })).toMatchObject({ verify: true });
    expect(await valuesOf("--no-verify", { QUORUMFS_VERIFY: "true" })).toMatchObject({ verify: false });
  });

  test("a switch in the environment may be spelled in the usual ways, and in no other", async () => {
    for (const text of ["1", "on", "TRUE"]) expect((await valuesOf("", { QUORUMFS_VERIFY: text })).verify).toBe(true);
    expect((await valuesOf("", { QUORUMFS_VERIFY: "0" })).verify).toBe(false);
    await expect(parse("", { QUORUMFS_VERIFY: "ture" })).rejects.toThrow("QUORUMFS_VERIFY must be true or false");
  });

  test("tells where each setting came from, also in a refusal", async () => {
    await withFile('{ "port": 1, "data-dir": "file", "verify": true }', async (path) => {
      const { origins } = await parse(`--config ${path} --port 3`, { QUORUMFS_PORT: "2", QUORUMFS_DATA_DIR: "d" });
      expect(origins).toEqual({ port: "--port", "data-dir": "QUORUMFS_DATA_DIR", verify: `verify in ${path}` });
    });
    await expect(parse("", { QUORUMFS_PORT: "x" })).rejects.toThrow("(from QUORUMFS_PORT)");
  });

  test("ignores environment variables meant for other binaries", async () => {
    expect(await valuesOf("", { QUORUMFS_ELSEWHERE: "1" })).toMatchObject({ port: 7000 });
  });

  test.each([
    ["--prot 1", "unknown argument: prot"],
    ["--port", "not enough arguments following: port"],
    ["--port abc", "--port must be a number"],
    ["--port 1 --port 2", "--port was given more than once"],
    ["extra", "too many non-option arguments"],
    ["--config /does/not/exist.json", "cannot read --config"],
  ])("rejects the arguments %s", async (args, message) => {
    await expect(parse(args)).rejects.toMatchObject({
      code: "invalid_argument",
      message: expect.stringContaining(message),
    });
  });

  test.each([
    ["{", "cannot read --config"],
    ["[]", "must hold one JSON object"],
    ['{ "prot": 1 }', "unknown settings: prot"],
    ['{ "port": "x" }', "--port must be a number"],
    ['{ "data-dir": null }', "data-dir must be a string, a number, true or false, or a list"],
  ])("rejects a config file that contains %s", async (content, message) => {
    await withFile(content, async (path) => {
      await expect(parse(`--config ${path}`)).rejects.toMatchObject({
        code: "invalid_argument",
        message: expect.stringContaining(message),
      });
    });
  });

  test("--help and --version return text to print", async () => {
    expect(await parse("--version")).toEqual({ kind: "text", text: "1.2.3" });
    const help = await parse("--help --port 1");
    expect(help).toMatchObject({ kind: "text", text: expect.stringContaining("--data-dir") });
  });

  test("--print-config is reported to the caller along with the values", async () => {
    expect(await parse("--print-config --port 5")).toMatchObject({ printConfig: true, values: { port: 5 } });
  });
});
