/** Starts a real MinIO and our server by the same generated command and variables, and compares what users notice. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest } from "@jest/globals";
import * as fc from "fast-check";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { describeIf, testWith } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { type Case, cases } from "./starts/cases.js";
import { outcomeOf } from "./starts/facts.js";
import { unexplained } from "./starts/known.js";
import { canMakeMachines } from "./starts/machine.js";
import { spelled } from "./starts/spelling.js";

jest.setTimeout(3 * 60 * 60_000);

/** Each part of these has once failed. */
const examples: [Case][] = [
  [
    {
      address: "[0:0:0:0:0:0:0:0]:7080",
      variables: { MINIO_PROMETHEUS_AUTH_TYPE: '"public"', MINIO_DOMAIN: "localhost:9000" },
      webhook: { MINIO_NOTIFY_WEBHOOK_ENABLE_1: "on", MINIO_NOTIFY_WEBHOOK_ENDPOINT_1: "HTTP://localhost:9" },
    },
  ],
  [
    {
      drives: ["filled"],
      address: "both.test:9100",
      consoleAddress: "both.test:9001",
      padding: "%\r\n",
      variables: { MINIO_API_CORS_ALLOW_ORIGIN: "https://app.test/", QUORUMFS_PORT: "tcp://10.0.0.11:9000" },
      hostName: "nameless",
    },
  ],
];

/** The soak suite takes a fresh seed, or `SEED`. */
const runs = isSoak ? { numRuns: 100 } : { numRuns: 12, seed: 1, examples };

describeIf(canMakeMachines, "the right to make namespaces")("beside MinIO", () => {
  let scratch: string;
  let places: { readonly directory: string; readonly certificates: string };

  beforeAll(() => {
    buildOnce();
    scratch = mkdtempSync(join(tmpdir(), "quorumfs-starts-"));
    places = { directory: join(scratch, "drive"), certificates: join(scratch, "certificates") };
    for (const path of Object.values(places)) mkdirSync(path);
    const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "private.key"];
    const names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"];
    execFileSync("openssl", ["req", "-x509", ...key, ...names, "-out", "public.crt"], {
      cwd: places.certificates,
      stdio: "ignore",
    });
  }, buildTimeoutMs);

  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  testWith(
    "minio",
    "curl",
    "openssl",
  )("the same start serves in the same places, and lets the same users in", async () => {
    let servedByBoth = 0;
    const property = fc.property(cases, async (start) => {
      const [minio, ours] = await Promise.all([outcomeOf("minio", start, places), outcomeOf("ours", start, places)]);
      const lines = unexplained(start, { minio, ours });
      if ([minio, ours].every(({ facts }) => facts.readsBack?.includes("milk"))) servedByBoth += 1;
      if (lines.length === 0) return;
      const { args, variables } = spelled(start, places.directory);
      const command = JSON.stringify({ args, variables });
      throw new Error([...lines, command, `MinIO:\n${minio.output}`, `ours:\n${ours.output}`].join("\n"));
    });
    await fc.assert(property, runs);
    expect(servedByBoth).toBeGreaterThan(runs.numRuns / 4);
  });
});
