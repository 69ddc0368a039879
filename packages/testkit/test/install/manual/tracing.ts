import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import type { Installation } from "../installation.js";
import { timeoutMs } from "../shell.js";
import { block } from "./blocks.js";

export function describeTracing(installation: Installation): void {
  const { text } = block("docs/guides/MONITORING.md", "@opentelemetry/api");
  const tracing = installation.further((folder) =>
    folder.run("env", [`npm_config_prefix=${folder.path}`, "bash", "-c", text]),
  );

  test(
    "the manual's tracing packages install",
    async () => {
      expect(existsSync(join((await tracing()).path, "lib/node_modules/@opentelemetry/sdk-trace"))).toBe(true);
    },
    timeoutMs,
  );
}
