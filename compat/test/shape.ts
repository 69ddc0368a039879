/**
 * The shape of a JSON value. A scalar is `string`, `number` or `boolean`. An object has the shapes of its fields, with
 * `?` after the optional ones. A list is `[shape]`, which fits all its elements, or `[]` if it is empty.
 */
export type Shape = string | readonly Shape[] | ObjectShape;

export interface ObjectShape {
  readonly [field: string]: Shape;
}

/** Null values are left out, since they reveal no type. */
export function shapeOf(value: unknown): Shape {
  if (Array.isArray(value))
    return value.length === 0 ? [] : listOf(value.map(shapeOf).reduce((a, b) => common(a, b) ?? []));
  if (typeof value !== "object" || value === null) return typeof value;
  const known = Object.entries(value).filter(([, part]) => part !== null);
  return Object.fromEntries(known.map(([field, part]) => [field, shapeOf(part)]));
}

/** A shape that holds for both; undefined: they are of different kinds. */
export function common(a: Shape, b: Shape): Shape | undefined {
  if (isList(a) && isList(b)) {
    const [first, second] = [a[0], b[0]];
    if (first === undefined || second === undefined) return first === undefined ? b : a;
    return listOf(common(first, second));
  }
  if (!isObject(a) || !isObject(b)) return a === b ? a : undefined;
  const names = new Set([...Object.keys(a), ...Object.keys(b)].map((name) => name.replace(/\?$/, "")));
  const fields = [...names].flatMap((name) => {
    const [first, second] = [fieldOf(a, name), fieldOf(b, name)];
    const shape = first.shape && second.shape ? common(first.shape, second.shape) : (first.shape ?? second.shape);
    return shape === undefined ? [] : [[first.isSure && second.isSure ? name : `${name}?`, shape] as const];
  });
  return Object.fromEntries(fields);
}

/** The places where a field has disappeared or changed its type. New fields and empty lists are fine. */
export function lost(old: Shape, now: Shape, place: string): readonly string[] {
  if (isList(old) && isList(now)) {
    const [first, second] = [old[0], now[0]];
    return first === undefined || second === undefined ? [] : lost(first, second, `${place}[]`);
  }
  if (!isObject(old) || !isObject(now)) {
    return old === now ? [] : [`${place} was ${kindOf(old)} and is ${kindOf(now)}`];
  }
  return Object.entries(old).flatMap(([field, part]) => {
    const name = field.replace(/\?$/, "");
    const { shape, isSure } = fieldOf(now, name);
    if (!isSure && name === field) return [`${place}.${name} is missing`];
    return shape === undefined ? [] : lost(part, shape, `${place}.${name}`);
  });
}

function fieldOf(shape: ObjectShape, name: string): { readonly shape: Shape | undefined; readonly isSure: boolean } {
  const sure = shape[name];
  return { shape: sure ?? shape[`${name}?`], isSure: sure !== undefined };
}

function kindOf(shape: Shape): string {
  return typeof shape === "string" ? shape : isList(shape) ? "a list" : "an object";
}

function listOf(element: Shape | undefined): Shape {
  return element === undefined ? [] : [element];
}

function isList(shape: Shape): shape is readonly Shape[] {
  return Array.isArray(shape);
}

function isObject(shape: Shape): shape is ObjectShape {
  return typeof shape === "object" && !isList(shape);
}
