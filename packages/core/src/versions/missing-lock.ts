interface Lock<Time> {
  readonly retention?: { readonly mode: "governance" | "compliance"; readonly until: Time } | undefined;
  readonly legalHold?: boolean | undefined;
}

/**
 * What a copy needs to be locked at least as firmly as its original. A retention that has ended needs nothing.
 *
 * @returns undefined if it needs nothing
 */
export function missingLock<Time extends { getTime(): number }>(
  { original, copy }: Readonly<Record<"original" | "copy", Lock<Time> | undefined>>,
  nowMs: number,
): { readonly retention?: NonNullable<Lock<Time>["retention"]>; readonly legalHold?: true } | undefined {
  const [wanted, present] = [original?.retention, copy?.retention];
  const lacksRetention =
    wanted !== undefined &&
    wanted.until.getTime() > nowMs &&
    (present === undefined ||
      present.until.getTime() < wanted.until.getTime() ||
      (wanted.mode === "compliance" && present.mode !== "compliance"));
  const lacksHold = original?.legalHold === true && !copy?.legalHold;
  if (!lacksRetention && !lacksHold) return undefined;
  return { ...(lacksRetention && { retention: wanted }), ...(lacksHold && { legalHold: true }) };
}
