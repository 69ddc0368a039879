/** A Deny travels with the files, also without the other settings. `access.check` stands for the requests. */
import assert from "node:assert/strict";
import { publicAccessBlock } from "@quorumfs/core";
import { handOver, reads } from "./protection-stories.js";
import { failOver } from "./revocation-stories.js";
import { story } from "./site.js";

const statement = (Effect, who, path = "*") => ({
  Effect,
  Principal: who === "*" ? who : { AWS: `arn:aws:iam:::user/${who}` },
  Action: "s3:GetObject",
  Resource: `arn:aws:s3:::box/${path}`,
});
const setPolicy = ({ fs }, ...Statement) =>
  fs.buckets.setSettings("box", { policy: Statement.length > 0 ? JSON.stringify({ Statement }) : null });
const users = ["ada", "bob", "eve"];

async function readers(at): Promise<string[]> {
  const allowed = await Promise.all(users.map((name) => reads(at, name, "box")));
  return users.filter((_, index) => allowed[index]);
}

const eveIsDenied = {
  async before(a, b) {
    for (const { fs } of [a, b]) for (const name of users) await fs.keys.create(name, { allow: ["read:*"] });
    await setPolicy(a, statement("Allow", "*", "public/*"), statement("Deny", "eve"));
  },
};

export const denialStories = {
  "a copy without settings follows the source's Deny, and keeps its own policy": story(eveIsDenied, async (a, b) => {
    assert.deepEqual([await readers(b), await reads(b, "anonymous", "box/public")], [["ada", "bob"], false]);
    await setPolicy(b, statement("Deny", "bob"), statement("Allow", "*", "open/*"));
    assert.deepEqual([await readers(b), await reads(b, "anonymous", "box/open")], [["ada"], true]);
    await setPolicy(a);
    await a.fs.buckets.setSettings("box", { publicAccessBlock: publicAccessBlock(true) });
    await b.caughtUp();
    assert.deepEqual([await readers(b), await reads(b, "anonymous", "box/open")], [["ada", "eve"], false]);
  }),

  "no file arrives before a Deny that is older": story(eveIsDenied, async (a, b, world) => {
    for (const name of ["ada", "bob", "eve"]) {
      await setPolicy(a, statement("Deny", name));
      await a.write({ [name]: "secret" });
      while (!(name in (await b.files()))) await world.sleep(5);
      assert.equal(await reads(b, name, "box"), false);
    }
  }),

  "a copy without room for the source's Deny is closed": story(eveIsDenied, async (a, b) => {
    await setPolicy(b, statement("Allow", "*", "a".repeat(15_000)));
    await setPolicy(a, statement("Deny", "eve", "b".repeat(15_000)));
    await b.caughtUp();
    assert.deepEqual(await readers(b), []);
    await setPolicy(b);
    await b.caughtUp();
    assert.deepEqual(await readers(b), users);
  }),

  "a Deny travels back after a switch, and a takeover undoes none": story(eveIsDenied, async (a, b) => {
    await handOver(a, b);
    assert.deepEqual(await readers(b), ["ada", "bob"]);
    await setPolicy(b, statement("Deny", "bob"));
    await a.caughtUp();
    assert.deepEqual(await readers(a), ["ada"]);
    await handOver(b, a);
    const heal = a.cutFrom(b);
    await setPolicy(a, { ...statement("Deny", "ada"), Sid: "LateFromOtherSite" });
    await failOver(a, b, heal);
    assert.deepEqual(await readers(a), []);
    assert.deepEqual(await Promise.all(users.map((name) => reads(a, name, ".site-kept"))), [false, false, false]);
  }),

  "a source that has lost its policy costs the copy no Deny": story(
    { ...eveIsDenied, nodes: 3 },
    async (a, b, world) => {
      const restore = a.image([a.cluster.superNode]);
      await setPolicy(a, statement("Deny", "bob"));
      await b.caughtUp();
      await restore();
      await world.sleep(5000);
      await a.fs.superNodes.reseed();
      await b.caughtUp();
      assert.deepEqual(await readers(b), ["ada", "eve"]);
      await setPolicy(a, statement("Deny", "ada"));
      await b.caughtUp();
      assert.deepEqual(await readers(b), ["bob", "eve"]);
    },
  ),
};
