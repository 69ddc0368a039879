/** Starts a real MinIO and our server by the same generated command and variables, and compares what users notice. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "@jest/globals";
import * as fc from "fast-check";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { describeIf, testWith } from "@quorumfs/test-support/needs";
import { isCollecting, isFresh, searchOf } from "./seeds.js";
import { type Case, cases } from "./starts/cases.js";
import { outcomesOf } from "./starts/facts.js";
import { unexplained } from "./starts/known.js";
import { canMakeMachines, type Places } from "./starts/machine.js";
import { spelled } from "./starts/spelling.js";

const { seeds, timeoutMs } = searchOf({ fixedSeedCount: 1, soakMinutes: 10 });
const casesPerSeed = 10;
/** Each step of shrinking takes seconds, or minutes if a store hangs. */
const shrinkingMsMax = 5 * 60_000;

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

describeIf(canMakeMachines, "the right to make namespaces")("beside MinIO", () => {
  let scratch: string;
  let places: Places;

  const counts = { cases: 0, servedByBoth: 0, findings: 0 };

  /** @throws if the stores differ in a way that is not known */
  async function compare(start: Case): Promise<void> {
    counts.cases += 1;
    const { minio, ours } = await outcomesOf(start, places);
    if ([minio, ours].every(({ facts }) => facts.readsBack?.includes("milk"))) counts.servedByBoth += 1;
    const lines = unexplained(start, { minio, ours });
    if (lines.length === 0) return;
    const { args, variables } = spelled(start, places.directory);
    const command = JSON.stringify({ args, variables });
    throw new Error([...lines, command, `MinIO:\n${minio.output}`, `ours:\n${ours.output}`].join("\n"));
  }

  /** Fails with the shortest case that it finds in time. */
  async function play(seed: number): Promise<void> {
    let endMs = Infinity;
    const property = fc.property(cases, async (start) => {
      if (performance.now() > endMs) return;
      try {
        await compare(start);
      } catch (finding) {
        counts.findings += 1;
        if (isCollecting)
          return void process.stderr.write(`seed ${seed}: ${JSON.stringify(start)}\n${String(finding)}\n`);
        endMs = Math.min(endMs, performance.now() + shrinkingMsMax);
        throw finding;
      }
    });
    const fixed = isFresh ? [] : examples;
    await fc.assert(property, { seed, examples: fixed, numRuns: fixed.length + casesPerSeed });
    if (isFresh) process.stderr.write(`after seed ${seed}: ${JSON.stringify(counts)}\n`);
  }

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

  testWith("minio", "curl", "openssl")(
    "the same start serves in the same places, and lets the same users in",
    async () => {
      for (const seed of seeds()) await play(seed);
      expect(counts.findings).toBe(0);
      // Two stores that refuse everything would agree too.
      expect(counts.servedByBoth).toBeGreaterThan(counts.cases / 4);
    },
    timeoutMs,
  );
});
