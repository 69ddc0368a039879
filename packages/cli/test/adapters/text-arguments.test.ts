import { describe, expect, it } from "@jest/globals";
import { textArguments } from "../../src/adapters/text-arguments.js";

const commandLine =
  (...fragments: readonly Buffer[]) =>
  () =>
    Buffer.concat(fragments.flatMap((fragment) => [fragment, Buffer.of(0)]));
const program = [Buffer.from("node"), Buffer.from("quorumfs.js")];

describe("arguments", () => {
  it("turns invalid UTF-8 into an invalid name, but keeps a real U+FFFD", () => {
    const bytes = commandLine(...program, Buffer.from([0x61, 0xff]), Buffer.from("b\ufffd"), Buffer.from("c"));
    expect(textArguments(["a\ufffd", "b\ufffd", "c"], bytes)).toEqual(["a\udfff", "b\ufffd", "c"]);
  });

  it("returns the arguments unchanged if the raw bytes are unavailable", () => {
    const hidden = () => {
      throw new Error("ENOENT");
    };
    expect(textArguments(["a\ufffd"], hidden)).toEqual(["a\ufffd"]);
  });
});
