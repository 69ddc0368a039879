import { test } from "@jest/globals";
import { applyStory } from "./apply-story.js";
import { stories } from "./stories.js";

test.each(Object.entries(stories))("%s", (_name, story) => story());

test("apply leaves the source's keys confined", () => applyStory());
