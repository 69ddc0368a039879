/** Runs `npm run nemesis` as a process. */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect } from "@jest/globals";
import type { NemesisReport } from "../../src/nemesis/report/report.js";

const program = fileURLToPath(new URL("../../dist/nemesis.js", import.meta.url));

export const seed = process.env["SEED"] ?? "1";
export const runTimeoutMs = 20 * 60_000;

interface ProcessResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** @param launcher the command line up to and including Node.js */
export function run(
  args: string,
  signalOnOutput?: { readonly text: string; readonly signal: NodeJS.Signals },
  launcher: readonly string[] = [process.execPath],
) {
  return new Promise<ProcessResult>((resolve, reject) => {
    const [command, ...rest] = [...launcher, program, ...args.split(" ")];
    const child = spawn(command, rest, { stdio: ["ignore", "pipe", "pipe"] });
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

/** Runs faults under load, and checks that each kind has occurred and that none has broken a guarantee. */
export async function survive(flags: string): Promise<NemesisReport> {
  // It times out before Jest does, which would discard the output.
  const limit = `--timeout-minutes ${runTimeoutMs / 60_000 - 1}`;
  const report = reportIn(await run(`${flags} ${limit} --seed ${seed} --json`));
  expect(report).toMatchObject({ violations: [], complete: true, verification: { linearizable: true } });
  const injected = report.rows.filter(({ times }) => times > 0).map(({ name }) => name);
  expect(injected).toEqual(expect.arrayContaining([...report.config.faults]));
  return report;
}

/** Runs `daily`, `network` or `fleet`. @returns the names of the steps that have passed */
export async function passedIn(command: string, launcher?: readonly string[]): Promise<readonly string[]> {
  const { code, stdout, stderr } = await run(`${command} --seed ${seed}`, undefined, launcher);
  if (code !== 0) throw new Error(`nemesis exited with ${code}:\n${stderr}`);
  return Object.keys(JSON.parse(stdout).passed);
}
