/** @returns undefined if `act` throws. For when the reason is no matter; `ignore` tells errors apart. */
export function unlessThrown<Result>(act: () => Result): Result | undefined {
  try {
    return act();
  } catch {
    return undefined;
  }
}

/** Whether a check that throws lets its input pass. */
export function succeeds(check: () => unknown): boolean {
  try {
    check();
    return true;
  } catch {
    return false;
  }
}
