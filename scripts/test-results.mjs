// What the steps of scripts/test.mjs have found. A result is `{ passed, failures, skips }`.
import { stripVTControlCharacters } from "node:util";
import { reasonOf } from "./test-skips.mjs";

// Enough for what was expected and what was received. With many failures, only the first ones get them.
const failureLinesMax = 8;
const detailedFailuresMax = 20;

/**
 * @param report what `jest --json` writes, with paths as they are to be shown
 * @param expectedSkips if given, a test that is skipped for any other reason has failed
 */
export function resultOf({ numPassedTests: passed, testResults }, expectedSkips) {
  const all = testResults.flatMap(skipsOfFile);
  const skips = all.filter(({ reason }) => expectedSkips?.includes(reason) ?? true);
  const unexpected = all
    .filter((skip) => !skips.includes(skip))
    .map(({ name, reason }) => ({ name, message: `CI does not expect to skip this test, which ${reason}` }));
  return { passed, failures: [...testResults.flatMap(failuresOfFile), ...unexpected], skips };
}

/** A file can also fail outside its tests: while it is loaded, in `afterAll`, or because its worker dies. */
function failuresOfFile({ name, status, message, assertionResults }) {
  const failures = assertionResults
    .filter((test) => test.status === "failed")
    .map(({ fullName, failureMessages }) => ({ name: `${name}: ${fullName}`, message: failureMessages.join("\n") }));
  return status === "failed" && failures.length === 0 ? [{ name, message }] : failures;
}

function skipsOfFile({ name, assertionResults }) {
  return assertionResults
    .filter(({ status }) => status !== "passed" && status !== "failed")
    .map(({ fullName }) => ({ name: `${name}: ${fullName}`, reason: reasonOf(fullName) }))
    .filter(({ reason }) => reason !== undefined);
}

export function countsOf({ passed, failures, skips }) {
  return `${passed} passed, ${failures.length} failed${skips.length > 0 ? `, ${skips.length} skipped` : ""}`;
}

/** The skips by reason, and then the failures, since CI shows only the end of the output. */
export function summaryOf({ failures, skips }) {
  const skipped = [...new Set(skips.map(({ reason }) => reason))].map(
    (reason) => `SKIPPED ${skips.filter((skip) => skip.reason === reason).length}: ${reason}`,
  );
  const failed = failures.flatMap(({ name, message }, index) => {
    const lines = stripVTControlCharacters(index < detailedFailuresMax ? message : "").split("\n");
    const shown = lines.filter((line) => line.trim()).slice(0, failureLinesMax);
    return ["", `FAILED ${name}`, ...shown.map((line) => `    ${line.slice(0, 300)}`)];
  });
  return [...skipped, ...failed];
}
