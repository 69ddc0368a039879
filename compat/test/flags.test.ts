/** The command lines of the releases: every flag is there and means the same, and JSON output has the fields that it had. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { buildOnce, waitUntil } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import * as first from "../0.1.0/commands.js";
import { requests as firstRequests } from "../0.1.0/routes.js";
import * as third from "../0.2.0/commands.js";
import { requests as thirdRequests } from "../0.2.0/routes.js";
import * as fourth from "../0.3.0/commands.js";
import { policy, requests as fourthRequests } from "../0.3.0/routes.js";
import * as fifth from "../0.4.0/commands.js";
import * as sixth from "../0.5.0/commands.js";
import * as second from "../1d06c879/commands.js";
import { requests as secondRequests } from "../1d06c879/routes.js";
import { binaries, patienceMs, runNode } from "./clone.js";
import { Commands, each, run } from "./command-line.js";
import { answerTo, metricsAt } from "./console.js";
import { type Flag, flagsOf } from "./help.js";
import { lostSince, recorded } from "./recorded.js";
import { ServerCluster } from "./server-cluster.js";
import type { Shape } from "./shape.js";
import { untilInSync } from "./until.js";

jest.setTimeout(patienceMs);

const commands = [...first.commands, ...second.commands, ...third.commands, ...fourth.commands];
const settings = [first, second, third, fourth, fifth, sixth].flatMap((release) => release.settings);
const requests = [...firstRequests, ...secondRequests, ...thirdRequests, ...fourthRequests];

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

test("every command and flag is there, with its short name, type, choices and default", async () => {
  const now: Record<string, Readonly<Record<string, Flag>>> = {};
  await each(binaries, async (name) => (now[name] = flagsOf((await run([name, "--help"], { directory })).stdout)));
  // The flags that all commands take are recorded once.
  const own = { ...now };
  for (const [page, { text, isAlias }] of Object.entries(runNode(["../packages/cli/test/programs/print-help.mjs"]))) {
    now[page] = flagsOf(text);
    own[page] = Object.fromEntries(Object.entries(now[page]).filter(([name]) => !isAlias && !now["quorumfs"][name]));
  }
  for (const old of recorded<FlagsByPage>("flags.json", own)) expect(now).toMatchObject(old);
});

test("settings mean the same as flags and from the environment", async () => {
  // One parser derives all variables from the flags, so CI repeats only the longest line of each binary.
  const longestFirst = settings.toSorted((a, b) => b.length - a.length);
  const repeated = isSoak ? settings : binaries.map((name) => longestFirst.find((line) => line.startsWith(`${name} `)));
  const configOf = async (words: readonly string[], fromEnvironment: readonly string[]) => {
    const ended = await run([...words, "--print-config"], { directory, environment: environmentOf(fromEnvironment) });
    expect(ended).toMatchObject({ code: 0, stderr: "" });
    return JSON.parse(ended.stdout.replaceAll(directory, "DIRECTORY"));
  };
  const found = await each(settings, async (line) => {
    const [binary = "", ...flags] = line.split(" ");
    const byFlag = await configOf([binary, ...flags.filter((flag) => !isSecret(flag))], flags.filter(isSecret));
    if (repeated.includes(line)) expect(await configOf([binary], flags)).toEqual(byFlag);
    return [line, byFlag] as const;
  });
  const now = Object.fromEntries(found);
  for (const old of recorded<object>("settings.json", now)) expect(now).toMatchObject(old);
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
  const elsewhere = [
    second.secureCommands,
    fifth.commands,
    fifth.siteCommands,
    fifth.salvageCommand,
    sixth.commands,
  ].flat(2);
  const lines = [...commands.flat(), ...elsewhere, ...settings].map((line) =>
    line.replace(otherNames, (name) => otherNameOf[name] ?? name),
  );
  const missing = recorded<FlagsByPage>("flags.json")
    .flatMap((pages) => Object.entries(pages))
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
  let runner: Commands;

  beforeAll(async () => {
    cluster = await ServerCluster.start({ directory, nodes: [1, 2, 3] });
    runner = new Commands({ directory, endpoint: cluster.endpoint });
  });

  afterAll(async () => {
    runner.close();
    await cluster.close();
  });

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
    for (const group of commands) {
      if (group[0] === "stop DataNode 4") await cluster.stopNode(4);
      else Object.assign(now, await runner.outcomesOf(group));
    }
    expect(lostSince("commands.json", now)).toEqual([]);
  });
});
