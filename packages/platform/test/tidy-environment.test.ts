import { mkdtempDisposableSync, mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { tidyEnvironment } from "../src/adapters/tidy-environment.js";

function tidied(name: string, value: string): string | undefined {
  const environment = { [name]: value };
  tidyEnvironment(environment);
  return environment[name];
}

test.each([
  ["QUORUMFS_PORT", "tcp://10.0.0.8:9000", undefined],
  ["QUORUMFS_S3_PORT", "tcp://[fd00::8]:9000", undefined],
  ["QUORUMFS_METRICS_PORT", "udp://10.0.0.8:8125", undefined],
  ["QUORUMFS_PORT", "7100\r", "7100"],
  ["QUORUMFS_SECRET_KEY", " with spaces \r\n", " with spaces "],
  ["AWS_SECRET_ACCESS_KEY", "password\n", "password"],
  ["MC_HOST_store", "http://store\r", "http://store"],
  ["MINIO_ROOT_PASSWORD", " pass word \n", "pass word"],
  ["VAULT_PORT", "tcp://10.0.0.9:8200\n", "tcp://10.0.0.9:8200\n"],
])("%s=%j becomes %j", (name, value, expected) => {
  expect(tidied(name, value)).toBe(expected);
});

test("a path keeps its line end if a directory has that name", () => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "quorumfs-"));
  const path = join(scratch.path, "data\n");
  expect(tidied("QUORUMFS_DATA_DIR", path)).toBe(path.trim());
  mkdirSync(path);
  expect(tidied("QUORUMFS_DATA_DIR", path)).toBe(path);
  expect(tidied("QUORUMFS_DISKS", `/mnt/a,${path}`)).toBe(`/mnt/a,${path}`);
});
