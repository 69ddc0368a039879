import { expect, test } from "@jest/globals";
import { stories } from "./stories.js";

test.each(Object.entries(stories))("%s", async (_name, story) => {
  await expect(story()).resolves.toBeUndefined();
});
