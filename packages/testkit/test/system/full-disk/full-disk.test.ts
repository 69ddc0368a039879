import { describe, test } from "@jest/globals";
import { stories, withOneFullNode } from "./stories.js";

describe.each([1, 3])("with %i DataNodes", (nodes) => {
  test.each(Object.keys(stories))("%s", (title) => stories[title](nodes));
});

test("one full node of three refuses no write", () => withOneFullNode(3));
