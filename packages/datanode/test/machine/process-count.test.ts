import { fileURLToPath } from "node:url";
import { expect, test } from "@jest/globals";
import { storedMachineName } from "../../src/machine/adapters/machine-directory.js";
import { parseProcesses, processCount } from "../../src/machine/process-count.js";

test.each([
  { flag: "", stores: 1, cores: 8, count: 1 },
  { flag: "", stores: 4, cores: 8, count: 4 },
  { flag: "6", stores: 4, cores: 2, count: 6 },
  { flag: "auto", stores: 1, cores: 8, count: 8 },
  { flag: "auto", stores: 4, cores: 2, count: 4 },
  { flag: "auto", stores: 1, cores: 192, count: 64 },
])(
  "--processes '$flag' with $stores stores and $cores cores starts $count processes",
  ({ flag, count, ...machine }) => {
    expect(processCount(parseProcesses(flag), machine)).toBe(count);
  },
);

test.each(["0", "-1", "1.5", "65", "all"])("--processes %s is refused", (flag) => {
  expect(() => parseProcesses(flag)).toThrow("--processes must be auto or a whole number from 1 to 64");
});

test("a stored machine name is kept", async () => {
  const directory = fileURLToPath(new URL("sample", import.meta.url));
  expect(await storedMachineName(directory, { create: true })).toBe("n1-3fa2c4");
});
