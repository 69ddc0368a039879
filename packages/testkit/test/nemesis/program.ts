/** Runs `npm run nemesis` as a process. */
import { spawn, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { NemesisReport } from "../../src/nemesis/report/report.js";

const repositoryRoot = fileURLToPath(new URL("../../../../", import.meta.url));
const program = `${repositoryRoot}packages/testkit/dist/nemesis.js`;

export const seed = process.env["SEED"] ?? "1";
export const allOptions = ["--tls", "--encrypt", "--supernodes", "3", "--gateways", "2"];

/** The tests run real processes from dist, so build first. */
export function build(): void {
  const { status, stderr } = spawnSync(process.execPath, [`${repositoryRoot}scripts/setup.mjs`], { encoding: "utf8" });
  if (status !== 0) throw new Error(`the build failed:\n${stderr}`);
}

interface ProcessResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export function run(
  args: readonly string[],
  signalOnOutput?: { readonly text: string; readonly signal: NodeJS.Signals },
) {
  return new Promise<ProcessResult>((resolve, reject) => {
    const child = spawn(process.execPath, [program, ...args], { stdio: ["ignore", "pipe", "pipe"] });
    let [stdout, stderr] = ["", ""];
    let signalled = false;
    child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text;
      if (!signalOnOutput || signalled || !stderr.includes(signalOnOutput.text)) return;
      signalled = true;
      child.kill(signalOnOutput.signal);
    });
    child.once("error", reject);
    child.once("close", (code) => resolve({ code, stdout, stderr }));
  });
}

/** @throws with the run's progress output if it failed, since its logs do not outlive a CI machine */
export function reportIn({ code, stdout, stderr }: ProcessResult): NemesisReport {
  if (stdout === "") throw new Error(`nemesis printed no report:\n${stderr}`);
  const report = JSON.parse(stdout) as NemesisReport;
  if (code === 0) return report;
  const { violations, verification } = report;
  throw new Error(
    `nemesis exited with ${code}:\n${stderr}${JSON.stringify({ violations, verification }, undefined, 2)}`,
  );
}

/** The kinds of fault that were injected, or that this machine cannot inject. */
export function faultsIn({ rows, skipped }: NemesisReport): readonly string[] {
  return [...rows.filter(({ times }) => times > 0), ...skipped].map(({ name }) => name);
}
