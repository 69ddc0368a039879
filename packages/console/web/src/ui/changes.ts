/** Tells what the user has changed in a form, by comparing its values with those that it opened with. */

/** The fields of `after` that differ from `before`. One that `after` lacks is there as undefined. */
export function changedFields<Values extends object>(before: Values, after: Values): Partial<Values> {
  const names = Object.keys({ ...before, ...after }) as (keyof Values)[];
  const changed = names.filter((name) => JSON.stringify(before[name]) !== JSON.stringify(after[name]));
  return Object.fromEntries(changed.map((name) => [name, after[name]])) as Partial<Values>;
}

/**
 * Call it when a form opens.
 *
 * @returns `stored` with the fields that have changed since, so that nothing else is dropped or rewritten
 */
export function editedCopy<Values extends object>(stored: Values, values: () => Values): () => Values {
  const before = values();
  return () => {
    const fields = Object.entries({ ...stored, ...changedFields(before, values()) });
    return Object.fromEntries(fields.filter(([, value]) => value !== undefined)) as Values;
  };
}
