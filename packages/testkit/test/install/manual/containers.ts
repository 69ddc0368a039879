/**
 * Checks the container files as far as possible without a Docker engine. The shared installation's pack stands in for
 * the Dockerfile's build step.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "@jest/globals";
import type { Installation } from "../installation.js";
import { timeoutMs } from "../shell.js";
import { block, notRun, repository } from "./blocks.js";

export function describeContainers(installation: Installation): void {
  describe("containers", () => {
    notRun("docs/OPERATIONS.md", "compose.yaml up", "needs a Docker engine");
    notRun("docs/OPERATIONS.md", "compose.yaml exec", "needs a Docker engine");

    const { text } = block("docs/MONITORING.md", "@opentelemetry/api");
    const tracing = installation.further((folder) =>
      folder.run("env", [`npm_config_prefix=${folder.path}`, "bash", "-c", text]),
    );

    test(
      "the manual's tracing packages install, and the image uses the same ones",
      async () => {
        expect(existsSync(join((await tracing()).path, "lib/node_modules/@opentelemetry/sdk-trace-base"))).toBe(true);
        const dockerfile = readFileSync(join(repository, "deploy/docker/Dockerfile"), "utf8");
        expect(dockerfile).toContain(text.replace("npm install --global ", ""));
      },
      timeoutMs,
    );
  });
}
