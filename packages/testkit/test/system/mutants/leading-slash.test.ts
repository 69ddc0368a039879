/** PROTOCOL.md, "Deletes": a bucket whose gateways take `/a` for `a` gets no file `/a`. */
import { expect, test } from "@jest/globals";
import { loadPatched } from "../../patched-sources.js";
import * as disaster from "../recovery/disaster.js";

async function contentAfterSlashedPut({ play }: typeof disaster): Promise<string> {
  let content;
  await play({ nodes: 1, replicas: 1 }, async (bed) => {
    await bed.fs.buckets.create("box");
    await bed.fs.buckets.setSettings("box", { leadingSlash: "drop" });
    await bed.fs.put("box//a", "hidden").catch((error) => expect(error.code).toBe("invalid_argument"));
    content = await bed.read("box//a");
  });
  return content;
}

test("S3 clients cannot reach a file without this rule: a coordinator refuses a leading slash", async () => {
  const file = "datanode/src/serve/files/file-changes.ts";
  const patch = { file, find: "bucket.dropsLeadingSlash && isSlashDropped(path)", replace: "false" };
  const mutant = await loadPatched("testkit/test/system/recovery/disaster.ts", [patch]);
  expect(await contentAfterSlashedPut(disaster)).toBe("not_found");
  expect(await contentAfterSlashedPut(mutant)).toBe("hidden");
});
