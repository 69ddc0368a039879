import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { describe, expect, test } from "@jest/globals";
import { eventKinds } from "@quorumfs/core";
import { alertName, runbookOf } from "../src/alert-rules.js";
import { alerts } from "../src/alerts.js";
import { dashboards } from "../src/dashboards/dashboards.js";
import { eventsTable } from "../src/event-reference.js";
import { anchorsOf } from "../src/markdown.js";
import { parseHelp } from "../src/settings-reference.js";

const repositoryRoot = new URL("../../", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, repositoryRoot), "utf8");
const documents = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  ...readdirSync(new URL("docs", repositoryRoot), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .map((name) => `docs/${name}`),
];
const pages = documents.filter((path) => /^docs\/(guides|reference|design)\//.test(path));

describe("documents", () => {
  test.each(documents)("%s has no broken links", (path) => {
    const links = [...read(path).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g)];
    for (const [link, target = "", anchor] of links) {
      const file =
        target === "" ? path : new URL(target, new URL(path, repositoryRoot)).href.slice(repositoryRoot.href.length);
      if (statSync(new URL(file, repositoryRoot)).isDirectory()) continue;
      const text = read(file);
      if (anchor !== undefined)
        expect({ link, anchors: anchorsOf(text) }).toEqual({ link, anchors: expect.arrayContaining([anchor]) });
    }
  });

  test.each(alerts.map((alert) => [alertName(alert), alert] as const))("%s has a runbook", (_name, alert) => {
    const [path = "", anchor] = runbookOf(alert).split("#");
    expect(anchorsOf(read(path))).toContain(anchor);
  });

  test("messages, comments and deployed files name pages that exist", () => {
    const sources = ["{packages/*,deploy}/src/**/*.ts", "deploy/{docker,helm,prometheus,systemd}/**/*.*", "*.md"];
    const named = globSync(sources, { cwd: repositoryRoot }).flatMap((path) =>
      Array.from(read(path).matchAll(/\bdocs\/(?!README)[\w/-]+\.md/g), ([page]) => ({ path, page })),
    );
    expect(named).not.toEqual([]);
    expect(named.filter(({ page }) => !pages.includes(page))).toEqual([]);
  });

  test("the manual's index lists every page", () => {
    const listed = pages.filter((path) => !path.startsWith("docs/design/protocol/"));
    expect(listed.filter((path) => !read("docs/README.md").includes(`](${path.slice("docs/".length)})`))).toEqual([]);
  });

  test("PROTOCOL.md names each section of its parts, since the code cites them through it", () => {
    const index = read("docs/design/PROTOCOL.md").split("## The other parts")[1]?.replaceAll(/\s+/g, " ");
    const parts = documents.filter((path) => path.startsWith("docs/design/protocol/"));
    const sections = parts.flatMap((path) => read(path).match(/(?<=^##+ ).*/gm) ?? []);
    expect(sections).toContain("Receipts");
    expect(sections.filter((section) => !index?.includes(section))).toEqual([]);
  });

  test("the folders of code that the protocol names exist", () => {
    const parts = documents.filter((path) => /^docs\/design\/protocol/i.test(path));
    const folders = parts.flatMap((path) => read(path).match(/(?<=`)[\w-]+\/src\/[\w/-]+(?=`)/g) ?? []);
    expect(folders).toContain("core/src/register");
    expect(folders.filter((folder) => !existsSync(new URL(`../../packages/${folder}`, import.meta.url)))).toEqual([]);
  });

  test("alerts and dashboards have unique names", () => {
    const names = [...alerts.map(({ name }) => name), ...dashboards.map(({ id }) => id)];
    expect(new Set(names).size).toBe(names.length);
  });

  test("the events table of EVENTS.md lists every kind of event", () => {
    for (const kind of Object.keys(eventKinds)) expect(eventsTable()).toContain(`\`${kind}\``);
  });

  test("parses settings from --help output", () => {
    const help = [
      "quorumfs-x [options]",
      "",
      "Options:",
      '      --data-dir    Directory [or so] of it  [string] [default: "data/x"]',
      '  -o, --output      Results  [choices: "table", "json"] [default: "table"]',
      "      --s3-rate     Operations a second  [number]",
      '  -e, --endpoint    HOST:PORT  [array] [default: ["127.0.0.1:7000"]]',
      "      --config      JSON file  [string] [default: none]",
      "  -h, --help        Show help  [boolean]",
    ].join("\n");
    expect(parseHelp(help)).toEqual([
      { flag: "data-dir", type: "string", byDefault: "data/x", meaning: "Directory [or so] of it" },
      { flag: "output", type: "table, json", byDefault: "table", meaning: "Results" },
      { flag: "s3-rate", type: "number", byDefault: "", meaning: "Operations a second" },
      { flag: "endpoint", type: "array", byDefault: "127.0.0.1:7000", meaning: "HOST:PORT" },
    ]);
  });
});
