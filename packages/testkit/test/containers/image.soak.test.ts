/** The image as the README builds it, which installs and compiles everything inside, and set-ups of several containers. */
import { describe, jest, test } from "@jest/globals";
import { buildImage } from "../install/manual/release-blocks.js";
import { timeoutMs } from "../install/shell.js";
import { describeWithEngine } from "./engine.js";
import { testFromMinio } from "./from-minio.js";
import { survivesAttack } from "./second-site.js";
import { buildMachine, testSystemd } from "./systemd.js";

jest.setTimeout(2 * timeoutMs);

describeWithEngine(
  "in containers",
  (engine) => {
    describe("from MinIO", () => testFromMinio(engine));
    describe("under systemd", () => testSystemd(engine));
    test("docs/guides/SITES.md: the copy survives an attack on the source", () => survivesAttack(engine));
  },
  { programs: ["podman", "minio"], build: `${buildImage.text}\n${buildMachine}` },
);
