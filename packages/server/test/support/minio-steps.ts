/**
 * What a script of `mc` commands prints with MinIO. That stays the same until the script or one of the programs changes,
 * so it is kept beside the script. After a change, MinIO is asked again; `QUORUMFS_TEST_RECORD=1` then keeps its answers.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { clone, hashOf, pathOf } from "@quorumfs/test-support";

/** Its size tells builds apart, also those that do not know their version. */
const buildOf = (program: string) => `${program} of ${String(statSync(pathOf(program)).size)} bytes`;

export async function stepsOfMinio<Step>(script: string, askMinio: () => Promise<Step[]>): Promise<Step[]> {
  const path = `${clone}packages/server/test/processes/${script}`;
  const record = path.replace(/\.sh$/, ".jsonl");
  const origin = JSON.stringify([hashOf(readFileSync(path)), buildOf("minio"), buildOf("mc")]);
  const isRecording = Boolean(process.env["QUORUMFS_TEST_RECORD"]);
  const [recordedOrigin, ...lines] = existsSync(record) ? readFileSync(record, "utf8").trimEnd().split("\n") : [];
  if (recordedOrigin === origin && !isRecording) return lines.map((line) => JSON.parse(line));
  const steps = await askMinio();
  if (isRecording) writeFileSync(record, `${[origin, ...steps.map((step) => JSON.stringify(step))].join("\n")}\n`);
  return steps;
}
