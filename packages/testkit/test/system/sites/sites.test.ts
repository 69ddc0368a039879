import { expect, test } from "@jest/globals";
import { large } from "../recovery/disaster.js";
import { applyStory, switchStory } from "./apply-story.js";
import { story } from "./site.js";
import { stories } from "./stories.js";

test.each(Object.entries(stories))("%s", (_name, story) => story());

test("apply leaves the source's keys confined", () => applyStory());

test("after a switch, apply ends what leaves a file that was applied at the other site", () => switchStory());

test("changes of a replicated bucket wait for no periodic heartbeat", () =>
  story({}, async (a, _b, world) => {
    const sinceMs = world.nowMs;
    for (let quotaBytes = 1000; quotaBytes < 1010; quotaBytes += 1)
      await a.fs.buckets.setSettings("box", { quotaBytes });
    expect(world.nowMs - sinceMs).toBeLessThan(2000);
  })());

test("a file that the copy's quota refuses stays owed until there is room", () =>
  story({}, async (a, b, world) => {
    await b.fs.buckets.setSettings("box", { quotaBytes: 200_000 });
    await a.write({ first: large("a") });
    await b.equals(a);
    await a.write({ first: large("b") });
    await b.equals(a);
    await a.write({ second: large("c") });
    await world.sleep(30_000);
    await expect(b.fs.stat("box/second")).rejects.toMatchObject({ code: "not_found" });
    await b.fs.buckets.setSettings("box", { quotaBytes: 300_000 });
    await b.equals(a);
  })());
