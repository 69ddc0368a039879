/** What the functions returned, by their names; JSON. */
export type Notes = Record<string, unknown>;

/** The names of a value's fields, and what kind of thing each of them is. Of a list, its first element stands for all. */
export function kindOf(value: unknown): unknown {
  if (value === null) return "null";
  if (value instanceof Date) return "date";
  if (value instanceof Uint8Array) return "bytes";
  if (Array.isArray(value)) return value.slice(0, 1).map(kindOf);
  if (typeof value !== "object") return typeof value;
  const known = Object.entries(value).filter(([, part]) => part !== undefined);
  return Object.fromEntries(known.map(([name, part]) => [name, kindOf(part)]));
}

/** The code of the error that something fails with. */
export async function failureOf(action: () => unknown): Promise<string> {
  try {
    await action();
    return "none";
  } catch (error) {
    return error instanceof Error && "code" in error ? String(error.code) : "no code";
  }
}
