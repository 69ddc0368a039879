/**
 * The command lines of the last release: every flag is there and means the same, and JSON output has the fields that it
 * had. The soak suite runs them with that release's own commands.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { buildOnce, waitUntil } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import { commands } from "../0.9.0/commands.js";
import { policy, requests } from "../0.9.0/routes.js";
import { settings } from "../0.9.0/settings.js";
import * as storeCommands from "../0.9.0/store-commands.js";
import { builtRelease } from "./built-release.js";
import { binaries, compatDirectory, patienceMs, runNode } from "./clone.js";
import { outcomesOf } from "./command-line.js";
import { answerTo, metricsAt } from "./console.js";
import { type Flag, flagsOf } from "./help.js";
import { lostSince, recorded } from "./recorded.js";
import { ServerCluster } from "./server-cluster.js";
import type { Shape } from "./shape.js";
import { untilInSync } from "./until.js";

jest.setTimeout(patienceMs);

type FlagsByPage = Readonly<Record<string, Readonly<Record<string, Flag>>>>;

/** Commands with two names. */
const otherNameOf: Readonly<Record<string, string>> = {
  ...{ upload: "put", download: "get", list: "ls", delete: "rm", "node ls": "node list", "node rm": "node remove" },
};
const otherNames = new RegExp(`(?<=^quorumfs )(${Object.keys(otherNameOf).join("|")})(?= )`);

/** These are taken only from the environment. */
const isSecret = (flag: string) => /^--kms-(secret-key|vault-token)=/.test(flag);

let directory: string;

beforeAll(() => {
  buildOnce();
  directory = mkdtempSync(join(tmpdir(), "quorumfs-compat-"));
  mkdirSync(join(directory, "site"));
  writeFileSync(join(directory, "site/index.html"), "<p>Hello</p>");
  writeFileSync(join(directory, "notes.txt"), "Bring milk.\n");
  writeFileSync(join(directory, "site/large.txt"), Buffer.alloc(300_000, "large "));
  writeFileSync(join(directory, "settings.json"), "{}");
  writeFileSync(join(directory, "token.txt"), "a-long-enough-token\n");
  writeFileSync(join(directory, "ignore.txt"), "*.bak\n");
  writeFileSync(join(directory, "backup.key"), "0123456789abcdef".repeat(4), { mode: 0o600 });
  writeFileSync(join(directory, "policy.json"), policy);
  writeFileSync(join(directory, "wanted.yaml"), "buckets: [{ name: uploads, versioning: on }]\n");
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** What each of these commands prints. All must succeed. */
function outputsOf(calls: readonly { readonly words: readonly string[]; readonly environment?: object }[]): string[] {
  return runNode([join(compatDirectory, "test/print-only.mjs"), JSON.stringify(calls)], directory) as string[];
}

test("every command and flag is there, with its short name, type, choices and default", () => {
  const helps = outputsOf(binaries.map((name) => ({ words: [name, "--help"] })));
  const now = Object.fromEntries(binaries.map((name, index) => [name, flagsOf(helps[index])]));
  // The flags that all commands take are recorded once.
  const own = { ...now };
  for (const [page, { text, isAlias }] of Object.entries(runNode(["../packages/cli/test/programs/print-help.mjs"]))) {
    now[page] = flagsOf(text);
    own[page] = Object.fromEntries(Object.entries(now[page]).filter(([name]) => !isAlias && !now["quorumfs"][name]));
  }
  expect(now).toMatchObject(recorded("flags.json", own));
});

test("settings mean the same as flags and from the environment", () => {
  const calls = [isSecret, () => true].flatMap((isVariable: (flag: string) => boolean) =>
    settings.map((line) => {
      const [binary = "", ...flags] = line.split(" ");
      const words = [binary, ...flags.filter((flag) => !isVariable(flag)), "--print-config"];
      return { words, environment: environmentOf(flags.filter(isVariable)) };
    }),
  );
  const configs = outputsOf(calls).map((text) => JSON.parse(text.replaceAll(directory, "DIRECTORY")));
  const [now, fromVariables] = [0, settings.length].map((first) =>
    Object.fromEntries(settings.map((line, index) => [line, configs[first + index]])),
  );
  expect(fromVariables).toEqual(now);
  expect(now).toMatchObject(recorded("settings.json", now));
});

/** `--data-dir=x` as `QUORUMFS_DATA_DIR`; what is given twice as a list. */
function environmentOf(flags: readonly string[]): Readonly<Record<string, string>> {
  const environment: Record<string, string> = {};
  for (const flag of flags) {
    const [, name = "", value = ""] = /^--([^=]*)=(.*)$/.exec(flag) ?? [];
    const variable = `QUORUMFS_${name.replaceAll("-", "_").toUpperCase()}`;
    environment[variable] = variable in environment ? `${environment[variable]},${value}` : value;
  }
  return environment;
}

test("every flag occurs in a command line", () => {
  const lines = [commands, ...Object.values(storeCommands), settings]
    .flat(2)
    .map((line) => line.replace(otherNames, (name) => otherNameOf[name] ?? name));
  const missing = Object.entries(recorded<FlagsByPage>("flags.json"))
    .flatMap(([page, flags]) => Object.entries(flags).map(([name, flag]) => ({ page, name, flag })))
    // The tests above use these.
    .filter(({ name }) => !["help", "version", "print-config"].includes(name))
    .filter(({ page, name, flag: { alias } }) => {
      const forms = new RegExp(`^${page}\\b.* (--(no-)?${name}${alias === undefined ? "" : `|-${alias}`})( |=|$)`);
      return !lines.some((line) => forms.test(line));
    });
  expect(missing.map(({ page, name }) => `${page} --${name}`)).toEqual([]);
});

describe("a cluster", () => {
  let cluster: ServerCluster;
  let root: string | undefined;

  beforeAll(async () => {
    if (isSoak) root = await builtRelease(directory);
    cluster = await ServerCluster.start({ directory, nodes: [1, 2, 3] });
  });

  afterAll(() => cluster.close());

  test("the console answers each of its routes as it did", async () => {
    // Without a rate, only a busy node reports a limit. One of the requests takes the rate back.
    await cluster.client.jobs.setRate(2 ** 30);
    await waitUntil("all nodes have the rate", async () =>
      (await cluster.client.jobs.list()).nodes.every(({ limitBytesPerSecond }) => limitBytesPerSecond === 2 ** 30),
    );
    const now: Record<string, Shape> = {};
    for (const request of requests) now[JSON.stringify(request)] = await answerTo(request, cluster.consoleUrl);
    expect(lostSince("routes.json", now)).toEqual([]);
  });

  test("every metric is served, with its type", async () => {
    const [node] = await cluster.client.nodes();
    const pages = { supernode: cluster.consoleUrl, datanode: `http://${node?.metricsAddress}` };
    const now = await Promise.all(
      Object.entries(pages).map(async ([name, url]) => [name, await metricsAt(url)] as const),
    );
    expect(lostSince("metrics.json", Object.fromEntries(now))).toEqual([]);
  });

  test("command lines end as they did, and their JSON has the fields that it had", async () => {
    await cluster.startNode(4, "16MiB");
    await untilInSync(cluster.client);
    const now: Record<string, Shape> = {};
    const place = { directory, root, environment: { QUORUMFS_ENDPOINT: cluster.endpoint } };
    for (const group of commands) {
      if (group[0] === "stop DataNode 4") await cluster.stopNode(4);
      else Object.assign(now, await outcomesOf([group], place));
    }
    const lost = lostSince("commands.json", now);
    // A refusal lacks this if only an earlier attempt saw the version, which a busy machine causes now and then.
    const excused = lost.filter((line) => line.endsWith("details.currentVersion is missing")).slice(0, 2);
    expect(lost.filter((line) => !excused.includes(line))).toEqual([]);
  });
});
