/** Puts back an encrypted object as `salvage` has written it: its attributes as a line of JSON, then its ciphertext. */
import type { PutOptions, PutResult } from "@quorumfs/client";
import { type ByteSink, hasEnvelope, invalidArgument, jsonFieldsOf } from "@quorumfs/core";
import { LocalFileReader } from "../adapters/read-local.js";
import { type Context, operationOptions } from "../context.js";
import type { FileMeter } from "./transfer-meter.js";

const newline = 0x0a;

export async function uploadSalvaged(
  context: Context,
  { path, name, meter, options }: { path: string; name: string; meter: FileMeter; options: PutOptions },
): Promise<PutResult> {
  const cluster = await context.cluster();
  await using reader = await LocalFileReader.open(path);
  try {
    let attributes: Record<string, string> | undefined;
    const writeTo = (sink: ByteSink) =>
      reader.writeTo((fragment) => {
        if (attributes) return sink(fragment);
        // A fragment is longer than any attributes.
        const start = fragment.indexOf(newline) + 1;
        attributes = attributesIn(Buffer.from(fragment.subarray(0, start)).toString(), path);
        return sink(fragment.subarray(start));
      });
    return await cluster.put(
      name,
      { writeTo },
      {
        ...operationOptions(context),
        ...options,
        attributes: () => attributes ?? attributesIn("", path),
        ciphertext: true,
        keepOnFailure: false,
        onProgress: (progress) => meter.progress(progress),
      },
    );
  } catch (thrown) {
    throw reader.failure ?? thrown;
  }
}

function attributesIn(line: string, path: string): Record<string, string> {
  const fields = Object.entries(jsonFieldsOf(line));
  const attributes = Object.fromEntries(
    fields.filter((field): field is [string, string] => typeof field[1] === "string"),
  );
  if (hasEnvelope({ attributes })) return attributes;
  throw invalidArgument(`${path} is not a file that salvage has written to _encrypted`);
}
