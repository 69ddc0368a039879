/** What `quorumfs-local` refuses before it starts a process. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { prepareDataDirectory } from "../src/adapters/data-directory.js";
import { checkLocalSettings } from "../src/processes/local-config.js";

const root = mkdtempSync(join(tmpdir(), "quorumfs-local-"));
afterAll(() => rmSync(root, { recursive: true }));

const refusal = (code: string, text: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(text) });

test.each([
  [{ nodes: 0 }, "--nodes must be"],
  [{ nodes: Number.NaN }, "--nodes must be"],
  [{ replicas: 4 }, "--replicas 4 needs"],
  [{ port: 70_000 }, "--port must be"],
  [{ host: "0.0.0.0" }, "add --insecure"],
])("the settings %p are refused", (wrong, text) => {
  const check = () => checkLocalSettings({ nodes: 3, host: "127.0.0.1", port: 7000, zones: "", ...wrong });
  expect(check).toThrow(refusal("invalid_argument", text));
});

test.each([
  ["photos", "has other files in it"],
  ["datanode-1", "holds DataNodes without their SuperNode"],
])("a data directory that holds only %s is refused, and stays as it is", (name, text) => {
  const path = join(root, `with-${name}`);
  mkdirSync(join(path, name), { recursive: true });
  const prepare = () => prepareDataDirectory({ path, nodes: 3, replicas: 3 });
  expect(prepare).toThrow(refusal("invalid_argument", `${path} ${text}`));
  expect(readdirSync(path)).toEqual([name]);
});

test("a data directory is refused for another number of replicas", () => {
  const path = join(root, "three-replicas");
  prepareDataDirectory({ path, nodes: 3, replicas: 3 })();
  const prepare = () => prepareDataDirectory({ path, nodes: 5, replicas: 5 });
  expect(prepare).toThrow(refusal("invalid_argument", "--replicas 3"));
});

test("a disk that is nearly full is refused", () => {
  const prepare = () =>
    prepareDataDirectory({ path: join(root, "full"), nodes: 3, replicas: 3, freeBytesMin: 2 ** 60 });
  expect(prepare).toThrow(refusal("resource_exhausted", "free some space"));
});
