import { test } from "@jest/globals";
import { stories, withOneFullNode } from "./stories.js";

test.each(Object.keys(stories))("with one DataNode, %s", (title) => stories[title](1));

// In these, replicas that the client does not talk to must keep a chunk, refuse, vote without room, or count.
test.each([
  "a paused reader keeps its version",
  "a write does not wait for a reader",
  "a full disk refuses at once, and takes a write right after a delete",
  "a snapshot is restored on a full disk",
  "restored content counts once in a quota",
])("with three DataNodes, %s", (title) => stories[title](3));

test("one full node of three refuses no write", () => withOneFullNode(3));
