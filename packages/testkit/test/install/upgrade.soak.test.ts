/** The upgrades of `install.test.ts` with all their variants, which are too long to share a part of the soak suite with it. */
import { afterAll, beforeAll } from "@jest/globals";
import { Installation } from "./installation.js";
import { timeoutMs } from "./shell.js";
import { describeUpgrade } from "./upgrade.js";

const installation = new Installation();
beforeAll(() => installation.make(), timeoutMs);
afterAll(() => installation.remove(), timeoutMs);

describeUpgrade(installation);
