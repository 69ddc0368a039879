/**
 * The JSON form of the SDK's types: a time becomes milliseconds since 1970, with the unit added to its name
 * (`modifiedAt` is `modifiedAtMs`), and what is undefined becomes null. Every answer thus has all of its fields, and
 * the types list them.
 */
import { isWallDate, type WallDate } from "../adapters/wall-date.js";

export type Json<Value> = Value extends undefined
  ? null
  : Value extends string | number | boolean
    ? Value
    : Value extends WallDate
      ? number
      : Value extends readonly (infer Item)[]
        ? readonly Json<Item>[]
        : { readonly [Key in keyof Value as JsonKey<Key, Value[Key]>]: Json<Value[Key]> };

// The key of a time gets `Ms`. At run time, an undefined time is recognized only by a key that ends in `At`. Any other
// time that may be undefined thus has no fixed key, and is left out of the type.
type JsonKey<Key, Field> = [Exclude<Field, undefined>] extends [WallDate]
  ? Key extends `${string}At` | (undefined extends Field ? never : string)
    ? `${Key}Ms`
    : never
  : Key;

/** @param value objects, arrays, strings, numbers and times, like everything the SDK reports about a cluster */
export function toJson<Value>(value: Value): Json<Value>;
export function toJson(value: unknown): unknown {
  if (value === undefined) return null;
  if (isWallDate(value)) return value.getTime();
  if (Array.isArray(value)) return value.map((item: unknown): unknown => toJson(item));
  if (typeof value !== "object" || value === null) return value;
  // fromEntries defines properties rather than assigning them, so that `__proto__` is a name like any other.
  return Object.fromEntries(
    Object.entries(value).map(([key, field]) => {
      const isTime = isWallDate(field) || (field === undefined && key.endsWith("At"));
      return [isTime ? `${key}Ms` : key, toJson(field)];
    }),
  );
}
