// A test that cannot run on this machine is skipped, and says what it needs. It must never return early, which counts as passed.
import { describe, test } from "@jest/globals";
import { isInstalled } from "../../../scripts/test-programs.mjs";
import { skipping } from "../../../scripts/test-skips.mjs";

/** @param need completes the sentence "This test needs ..." */
export function testIf(canRun: boolean, need: string): typeof test.skip {
  return canRun ? test : skipping(test.skip, `needs ${need}`);
}

export function describeIf(canRun: boolean, need: string): typeof describe.skip {
  return canRun ? describe : skipping(describe.skip, `needs ${need}`);
}

/** For tests that run other people's programs. scripts/test-programs.mjs installs them. */
export const testWith = (...programs: string[]) => testIf(programs.every(isInstalled), programs.join(" and "));
export const describeWith = (...programs: string[]) => describeIf(programs.every(isInstalled), programs.join(" and "));

export const testOnLinux = testIf(process.platform === "linux", "Linux");
export const describeOnLinux = describeIf(process.platform === "linux", "Linux");
