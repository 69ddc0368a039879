import { createRequire } from "node:module";

interface Library {
  trim(descriptor: number, offset: number, length: number): Promise<void>;
}

let library: Library | undefined;

/**
 * Gives a part of a file back to its file system. That part then reads as zeros, and the file keeps its size. Rejects if
 * the file system cannot do that, or on musl, for which the library has no binary.
 */
export async function punchHole(
  descriptor: number,
  { offset, bytes }: { readonly offset: number; readonly bytes: number },
): Promise<void> {
  const load: (name: string) => Library = createRequire(import.meta.url);
  library ??= load("fs-native-extensions");
  await library.trim(descriptor, offset, bytes);
}
