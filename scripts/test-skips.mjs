// Jest reports no reason for a skipped test, so the reason goes into the test's title, where scripts/test.mjs finds it.

/** A test with this reason belongs to another suite, and does not count as skipped. */
export const soakOnly = "only in soak";

/** Wraps Jest's `test.skip` or `describe.skip`, so that it adds the reason to each title. */
export function skipping(skip, reason) {
  const titled =
    (declare) =>
    (title, ...rest) =>
      declare(`${title} [skipped: ${reason}]`, ...rest);
  return Object.assign(titled(skip), { each: (...table) => titled(skip.each(...table)) });
}

/** @returns why the test of this full name was skipped, or undefined if it runs only in the soak suite */
export function reasonOf(fullName) {
  const reasons = [...fullName.matchAll(/\[skipped: (.*?)\]/g)].map(([, reason]) => reason);
  return reasons.includes(soakOnly) ? undefined : (reasons[0] ?? "gives no reason");
}
