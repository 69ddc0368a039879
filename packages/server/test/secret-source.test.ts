import { expect, test } from "@jest/globals";
import { secretSource } from "../src/minio/secret-source.js";

const peers = ["a", "b", "c"];
const has = (address: string, secret: string) => ({ address, secret });
const down = (address: string) => ({ address, failure: "does not answer" });

test("only the first peer makes a secret, and only if all others say that they have none", () => {
  expect(secretSource("a", peers, [has("b", ""), has("c", "")])).toEqual({ kind: "new" });
  expect(secretSource("b", peers, [has("a", ""), has("c", "")]).kind).toBe("wait");
  expect(secretSource("a", peers, [has("b", ""), down("c")]).kind).toBe("wait");
});

test("one peer with a secret is enough, unless another has a different one", () => {
  expect(secretSource("a", peers, [down("b"), has("c", "s")])).toEqual({ kind: "peer", address: "c", secret: "s" });
  expect(secretSource("a", peers, [has("b", "t"), has("c", "s")]).kind).toBe("wait");
});
