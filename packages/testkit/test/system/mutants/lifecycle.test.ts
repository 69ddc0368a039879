/** PROTOCOL.md, "Every deletion": a file that goes with all its versions never shows an older one on the way. */
import { expect, test } from "@jest/globals";
import { loadPatched } from "../../patched-sources.js";
import * as disaster from "../recovery/disaster.js";

/** Puts a hold on the oldest version once a pass has listed it. @returns the file's content after that pass */
async function contentAfterLateHold({ play }: typeof disaster, lifecycleRule: object): Promise<string> {
  let content;
  await play({ nodes: 1, replicas: 1, superNode: { lifecycleDayMs: 1000 } }, async (bed) => {
    const { fs, world } = bed;
    await fs.buckets.create("box");
    await fs.buckets.setSettings("box", { versioning: "enabled", objectLock: {} });
    const { versionId } = (await fs.put("box/a", "oldest")).file;
    // The oldest version is then in the second batch.
    for (let count = 0; count < 70; count += 1) await fs.put("box/a", "newer");
    if ("expireDeletedDays" in lifecycleRule) await fs.delete("box/a");
    await world.sleep(5000);
    await fs.buckets.setSettings("box", { lifecycle: [{ id: "all", ...lifecycleRule }] });
    let hold;
    await fs.lifecycle.run("box", { onAction: () => (hold ??= fs.lock("box/a", { versionId, legalHold: true })) });
    content = await bed.read("box/a");
  });
  return content;
}

test("an older version becomes current without this rule: a new listing must show no other version", async () => {
  const patch = { file: "client/src/lifecycle/due-removals.ts", find: " && !older", replace: "" };
  const mutant = await loadPatched("testkit/test/system/recovery/disaster.ts", [patch]);
  for (const [rule, content] of [
    [{ expireDays: 1, expireAllVersions: true }, "newer"],
    [{ expireDeletedDays: 1 }, "not_found"],
  ] as const) {
    expect(await contentAfterLateHold(disaster, rule)).toBe(content);
    expect(await contentAfterLateHold(mutant, rule)).toBe("oldest");
  }
});
