import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "@jest/globals";
import { prefetchedPages } from "../../src/files/listing.js";

test("from the second page on, the next request has left before the caller gets a page", async () => {
  const events = [];
  const fetch = async (after: string) => {
    await turn();
    await turn();
    const page = Number(after) + 1;
    events.push(`ask ${page}`);
    return { page, nextAfter: page < 4 ? String(page) : "" };
  };
  for await (const { page } of prefetchedPages(fetch, "", { endOfTurn: setImmediate })) events.push(`use ${page}`);
  expect(events.join(", ")).toBe("ask 1, use 1, ask 2, ask 3, use 2, ask 4, use 3, use 4");
});
