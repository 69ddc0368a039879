/** A large file that is passed by mistake as a settings file must be refused at once. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type CommandName, commandScript } from "@quorumfs/platform";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

const cwd = mkdtempSync(join(tmpdir(), "quorumfs-test-"));

beforeAll(() => {
  buildOnce();
  writeFileSync(join(cwd, "large"), "");
  truncateSync(join(cwd, "large"), 100_000_000);
}, buildTimeoutMs);
afterAll(() => rmSync(cwd, { recursive: true }));

type Case = [CommandName, string, Record<string, string>];

const cases: Case[] = [
  ["quorumfs", "status --config large", {}],
  ["quorumfs", "login --file /dev/zero", {}],
  ["quorumfs-s3", "--tls-cert /dev/zero --tls-key large", {}],
];
const variants: Case[] = [
  ["quorumfs", "status --config /dev/zero", {}],
  ["quorumfs", "status", { QUORUMFS_LOGIN: "/dev/zero" }],
  ["quorumfs-datanode", "--config large", {}],
  ["quorumfs-supernode", "--console-token-file /dev/zero", {}],
];

test.each<Case>(isSoak ? [...cases, ...variants] : cases)(
  "%s rejects a huge settings file: %s %j",
  async (name, args, variables) => {
    const options = {
      cwd,
      env: { XDG_CONFIG_HOME: cwd, QUORUMFS_ENDPOINT: "127.0.0.1:1", ...variables },
      timeout: 50_000,
    };
    const running = promisify(execFile)(process.execPath, [commandScript(name), ...args.split(" ")], options);
    await expect(running).rejects.toMatchObject({ code: 2, stderr: expect.stringContaining("is larger than 1 MiB") });
  },
);
