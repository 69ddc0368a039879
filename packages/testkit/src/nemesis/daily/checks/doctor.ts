/** `quorumfs doctor` must be content exactly when everything works. */
import { expectThat } from "../expect.js";
import type { User } from "../user.js";

interface Finding {
  readonly check: string;
  readonly level: "ok" | "warning" | "error";
  readonly message: string;
}

/** The warnings of these checks are about the host of the run. Their errors count. */
const aboutTheHost = ["load", "files", "nodejs"];
/** Said rightly of the copies of a run: the model could not know what a scheduled snapshot holds. */
const lacksSchedule = "takes no snapshots of its own";

export async function checkDoctorIsContent(user: User): Promise<void> {
  await user.eventually(async () =>
    (await complaints(user)).map(({ check, message }) => `doctor's ${check}: ${message}`),
  );
}

/** For `eventually`, while something is known not to work. @param check the one that has to complain */
export async function doctorOverlooks(user: User, check: string, level?: "error"): Promise<readonly string[]> {
  const isReported = (await complaints(user)).some((one) => one.check === check && one.level === (level ?? one.level));
  return isReported ? [] : [`doctor's check "${check}" has no ${level ?? "complaint"}`];
}

async function complaints(user: User): Promise<readonly Finding[]> {
  const { result, failure } = await user.tryQuorumfs<{ findings: readonly Finding[] }>("doctor");
  expectThat(result !== undefined, `doctor failed: ${failure}`);
  const hasErrors = result.findings.some(({ level }) => level === "error");
  expectThat(hasErrors === (failure !== undefined), "doctor's exit code contradicts its findings");
  // A single machine is rightly told that it has only one copy.
  const expected = user.servers.length === 1 ? [...aboutTheHost, "replicas"] : aboutTheHost;
  return result.findings.filter(
    ({ check, level, message }) =>
      level === "error" || (level === "warning" && !expected.includes(check) && !message.includes(lacksSchedule)),
  );
}
