/** Puts back an encrypted object as `salvage` has written it: its attributes as a line of JSON, then its ciphertext. */
import type { PutOptions, PutResult } from "@quorumfs/client";
import { hasEnvelope, invalidArgument, jsonFieldsOf } from "@quorumfs/core";
import { LocalFileReader } from "../adapters/read-local.js";
import { type Context, operationOptions } from "../context.js";
import type { FileMeter } from "./transfer-meter.js";

export async function uploadSalvaged(
  context: Context,
  { path, name, meter, options }: { path: string; name: string; meter: FileMeter; options: PutOptions },
): Promise<PutResult> {
  const cluster = await context.cluster();
  const reader = await LocalFileReader.open(path);
  try {
    const pieces = reader.bytes();
    // A piece is longer than any attributes.
    const first = Buffer.from((await pieces.next()).value ?? []);
    const start = first.indexOf("\n") + 1;
    const fields = Object.entries(jsonFieldsOf(first.toString("utf8", 0, start)));
    const attributes = Object.fromEntries(
      fields.filter((field): field is [string, string] => typeof field[1] === "string"),
    );
    if (!hasEnvelope({ attributes }))
      throw invalidArgument(`${path} is not a file that salvage has written to _encrypted`);
    const content = async function* () {
      yield first.subarray(start);
      yield* pieces;
    };
    return await cluster.put(name, content(), {
      ...operationOptions(context),
      ...options,
      attributes,
      ciphertext: true,
      keepOnFailure: false,
      onProgress: (progress) => meter.progress(progress),
    });
  } catch (thrown) {
    throw reader.failure ?? thrown;
  } finally {
    await reader.close();
  }
}
