import { DataKeys } from "../../storage/src/encryption/data-keys.js";

/** Data keys 1 to `count`. */
export function testKeys(count = 1): DataKeys {
  return new DataKeys(
    Array.from({ length: count }, (_, index) => ({ number: index + 1, bytes: new Uint8Array(32).fill(index + 1) })),
  );
}
